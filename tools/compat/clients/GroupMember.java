import java.time.Duration;
import java.util.*;
import java.util.concurrent.CompletableFuture;
import org.apache.kafka.clients.consumer.*;
import org.apache.kafka.common.serialization.StringDeserializer;

/** A group member on the Java client: see group-members.ts. SIGTERM makes it commit and leave. */
public class GroupMember {
  static final Duration POLL = Duration.ofMillis(200);
  static volatile boolean running = true;

  public static void main(String[] arguments) {
    var config = new HashMap<String, Object>(Map.of("bootstrap.servers", arguments[0], "group.id", arguments[2]));
    var topics = List.of(arguments[1]);
    var closed = new CompletableFuture<Void>();
    Runtime.getRuntime().addShutdownHook(new Thread(() -> {
      running = false;
      closed.join();
    }));
    try {
      if (arguments[3].equals("share")) share(config, topics);
      else consume(config, topics, arguments[3]);
    } finally {
      closed.complete(null);
    }
  }

  static void consume(Map<String, Object> config, List<String> topics, String protocol) {
    config.putAll(Map.of("group.protocol", protocol, "auto.offset.reset", "earliest", "auto.commit.interval.ms", 500));
    try (var consumer = new KafkaConsumer<>(config, new StringDeserializer(), new StringDeserializer())) {
      consumer.subscribe(topics);
      while (running) consumer.poll(POLL).forEach(record -> System.out.println(record.value()));
    }
  }

  static void share(Map<String, Object> config, List<String> topics) {
    config.put("share.acknowledgement.mode", "explicit");
    try (var consumer = new KafkaShareConsumer<>(config, new StringDeserializer(), new StringDeserializer())) {
      consumer.subscribe(topics);
      while (running) {
        for (var record : consumer.poll(POLL)) {
          String value = record.value();
          var type = AcknowledgeType.ACCEPT;
          if (value.startsWith("reject")) type = AcknowledgeType.REJECT;
          if (value.startsWith("release") && record.deliveryCount().orElseThrow() == 1) type = AcknowledgeType.RELEASE;
          if (type == AcknowledgeType.ACCEPT) System.out.println(value);
          consumer.acknowledge(record, type);
        }
      }
    }
  }
}
