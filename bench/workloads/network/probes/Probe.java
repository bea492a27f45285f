import java.time.Duration;
import java.util.*;
import java.util.concurrent.ExecutionException;
import org.apache.kafka.clients.consumer.KafkaConsumer;
import org.apache.kafka.clients.producer.*;
import org.apache.kafka.common.serialization.*;

/** The probe of `../vanished-host.ts` on the Java client: Probe SERVERS TOPIC GROUPS [KEY=VALUE]... */
public class Probe {
  static final int PERIOD_MS = 500;

  public static void main(String[] arguments) {
    var settings = new HashMap<String, Object>(Map.of("bootstrap.servers", arguments[0]));
    for (String pair : Arrays.copyOfRange(arguments, 3, arguments.length)) {
      settings.put(pair.split("=")[0], pair.split("=")[1]);
    }
    for (String group : arguments[2].split(",")) {
      new Thread(() -> produce(settings, arguments[1], group)).start();
      new Thread(() -> consume(new HashMap<>(settings), arguments[1], group)).start();
    }
  }

  static void produce(Map<String, Object> settings, String topic, String group) {
    var producer = new KafkaProducer<>(settings, new StringSerializer(), new StringSerializer());
    while (true) {
      try {
        Thread.sleep(PERIOD_MS);
        producer.send(new ProducerRecord<>(topic, "probe")).get();
        System.out.println("producer " + group);
      } catch (ExecutionException | InterruptedException failure) {
        System.err.println(failure);
      }
    }
  }

  static void consume(Map<String, Object> settings, String topic, String group) {
    settings.put("group.id", group);
    var consumer = new KafkaConsumer<>(settings, new StringDeserializer(), new StringDeserializer());
    consumer.subscribe(List.of(topic));
    while (true) {
      if (!consumer.poll(Duration.ofSeconds(1)).isEmpty()) System.out.println("consumer " + group);
    }
  }
}
