import static java.util.stream.Collectors.toMap;

import java.time.Duration;
import java.util.*;
import org.apache.kafka.clients.admin.*;
import org.apache.kafka.clients.consumer.*;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.common.*;
import org.apache.kafka.common.header.Headers;
import org.apache.kafka.common.serialization.*;

/** One of the two clusters, as the Java client sees it. */
class Side {
  record Row(long timestamp, String key, String value, String headers) {
    Row(long timestamp, String key, String value, Headers headers) {
      this(timestamp, key, value, Arrays.toString(headers.toArray()));
    }
  }

  final String name;
  final String servers;
  final Admin admin;

  Side(String name, String servers) {
    this.name = name;
    this.servers = servers;
    admin = Admin.create(Map.of("bootstrap.servers", servers));
  }

  @Override
  public String toString() {
    return name;
  }

  KafkaProducer<String, String> producer(Map<String, Object> settings) {
    var all = new HashMap<>(settings);
    all.putAll(Map.of("bootstrap.servers", servers, "linger.ms", 20, "transaction.timeout.ms", 900_000));
    return new KafkaProducer<>(all, new StringSerializer(), new StringSerializer());
  }

  /** Latin-1 keeps every byte of a binary value. */
  Map<String, Object> consumerSettings(Map<String, Object> settings) {
    var all = new HashMap<>(settings);
    all.putAll(Map.of("bootstrap.servers", servers, "deserializer.encoding", "ISO-8859-1",
        "key.deserializer", StringDeserializer.class, "value.deserializer", StringDeserializer.class));
    return all;
  }

  int brokersCount() {
    return servers.split(",").length;
  }

  Set<String> topics() throws Exception {
    return admin.listTopics().names().get();
  }

  Map<TopicPartition, TopicPartitionInfo> partitions(Collection<String> topics) throws Exception {
    var partitions = new HashMap<TopicPartition, TopicPartitionInfo>();
    admin.describeTopics(topics).allTopicNames().get().forEach((topic, description) -> {
      for (var info : description.partitions()) partitions.put(new TopicPartition(topic, info.partition()), info);
    });
    return partitions;
  }

  Map<TopicPartition, Long> starts(Collection<String> topics) throws Exception {
    return offsets(topics, OffsetSpec.earliest(), IsolationLevel.READ_UNCOMMITTED);
  }

  Map<TopicPartition, Long> ends(Collection<String> topics, IsolationLevel level) throws Exception {
    return offsets(topics, OffsetSpec.latest(), level);
  }

  Map<TopicPartition, Long> offsets(Collection<String> topics, OffsetSpec spec, IsolationLevel level) throws Exception {
    var request = partitions(topics).keySet().stream().collect(toMap(partition -> partition, partition -> spec));
    return admin.listOffsets(request, new ListOffsetsOptions(level)).all().get().entrySet().stream()
        .collect(toMap(Map.Entry::getKey, entry -> entry.getValue().offset()));
  }

  /** Reads each partition from its start to its present end. The rows are keyed by offset. */
  Map<TopicPartition, TreeMap<Long, Row>> read(Collection<String> topics, IsolationLevel level) throws Exception {
    var ends = ends(topics, level);
    var logs = new HashMap<TopicPartition, TreeMap<Long, Row>>();
    for (var partition : ends.keySet()) logs.put(partition, new TreeMap<>());
    var settings = consumerSettings(Map.of(
        "isolation.level", level.toString(), "auto.offset.reset", "earliest", "fetch.max.wait.ms", 20));
    try (var consumer = new KafkaConsumer<String, String>(settings)) {
      consumer.assign(ends.keySet());
      while (ends.keySet().stream().anyMatch(partition -> consumer.position(partition) < ends.get(partition))) {
        for (var record : consumer.poll(Duration.ofMillis(50))) {
          var log = logs.get(new TopicPartition(record.topic(), record.partition()));
          if (log.ceilingKey(record.offset()) != null) throw new AssertionError(name + " sent out of order: " + record);
          log.put(record.offset(), new Row(record.timestamp(), record.key(), record.value(), record.headers()));
        }
      }
    }
    return logs;
  }

  /** A commit returns before its markers are written. */
  void awaitMarkers(Collection<String> topics) throws Exception {
    Check.eventually(name + " has no open transaction in " + topics, () ->
        ends(topics, IsolationLevel.READ_COMMITTED).equals(ends(topics, IsolationLevel.READ_UNCOMMITTED)));
  }

  void awaitAllBrokers() throws Exception {
    Check.eventually("every broker of " + name + " is in sync", () -> {
      if (admin.describeCluster().nodes().get().size() < brokersCount()) return false;
      var all = admin.listTopics(new ListTopicsOptions().listInternal(true)).names().get();
      return partitions(all).values().stream().allMatch(info -> info.isr().size() == brokersCount());
    });
  }
}
