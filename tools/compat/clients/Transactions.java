// Kafka's Java client: one call of transactions.ts.
import java.time.Duration;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.stream.IntStream;
import org.apache.kafka.clients.consumer.KafkaConsumer;
import org.apache.kafka.clients.consumer.OffsetAndMetadata;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.common.KafkaException;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.serialization.StringDeserializer;
import org.apache.kafka.common.serialization.StringSerializer;

public class Transactions {
  static final int PARTITIONS = 3;
  static final Duration POLL = Duration.ofMillis(200);
  static String servers;
  static String topic;

  static KafkaProducer<String, String> producer() {
    Map<String, Object> settings = Map.of("bootstrap.servers", servers, "transactional.id", topic);
    var producer = new KafkaProducer<>(settings, new StringSerializer(), new StringSerializer());
    producer.initTransactions();
    return producer;
  }

  static KafkaConsumer<String, String> consumer(String name, String value) {
    Map<String, Object> settings = Map.of(
        "bootstrap.servers", servers, "auto.offset.reset", "earliest", "enable.auto.commit", "false", name, value);
    return new KafkaConsumer<>(settings, new StringDeserializer(), new StringDeserializer());
  }

  static void beginAndSend(KafkaProducer<String, String> producer, String value) throws Exception {
    producer.beginTransaction();
    for (int partition = 0; partition < PARTITIONS; partition++) {
      producer.send(new ProducerRecord<>(topic, partition, null, value)).get();
    }
  }

  static void end(KafkaProducer<String, String> producer, String outcome) {
    if (outcome.startsWith("commit")) producer.commitTransaction();
    else producer.abortTransaction();
  }

  static void write(List<String> values) throws Exception {
    try (var producer = producer()) {
      for (var value : values) {
        beginAndSend(producer, value);
        end(producer, value);
      }
    }
  }

  static void fence() throws Exception {
    try (var zombie = producer()) {
      beginAndSend(zombie, "zombie");
      try (var successor = producer()) {
        try {
          zombie.commitTransaction();
        } catch (KafkaException error) {
          System.out.println(error);
        }
        beginAndSend(successor, "successor");
        successor.commitTransaction();
      }
    }
  }

  static void transform(String input, String outcome) throws Exception {
    try (var producer = producer(); var consumer = consumer("group.id", topic)) {
      consumer.subscribe(List.of(input));
      var records = consumer.poll(POLL);
      while (records.isEmpty()) records = consumer.poll(POLL);
      var record = records.iterator().next();
      beginAndSend(producer, outcome + "-" + record.value());
      var offsets = new HashMap<TopicPartition, OffsetAndMetadata>();
      offsets.put(new TopicPartition(input, 0), new OffsetAndMetadata(record.offset() + 1));
      producer.sendOffsetsToTransaction(offsets, consumer.groupMetadata());
      end(producer, outcome);
    }
  }

  static void read(String isolation) {
    var consumer = consumer("isolation.level", isolation);
    consumer.assign(IntStream.range(0, PARTITIONS).mapToObj(index -> new TopicPartition(topic, index)).toList());
    while (true) {
      for (var record : consumer.poll(POLL)) System.out.println(record.partition() + " " + record.value());
    }
  }

  public static void main(String[] arguments) throws Exception {
    servers = arguments[0];
    topic = arguments[1];
    var rest = List.of(arguments).subList(3, arguments.length);
    switch (arguments[2]) {
      case "write" -> write(rest);
      case "fence" -> fence();
      case "transform" -> transform(rest.get(0), rest.get(1));
      case "read" -> read(rest.get(0));
      default -> throw new IllegalArgumentException("unknown call " + arguments[2]);
    }
  }
}
