import static org.apache.kafka.common.IsolationLevel.*;

import java.util.*;
import org.apache.kafka.clients.admin.*;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.config.ConfigResource;

/** Creates Kafka's topics, and gives them a history. */
record Topics(Side kafka, Ledger ledger) {
  static final int PARTITIONS = 3;
  static final List<String> COMPACTED = List.of("customers", "archive");
  /** Kafka Streams writes the others. */
  static final List<String> IN_LEDGER = List.of("orders", "payments", "customers", "archive", "lines", "audit");

  void create() throws Exception {
    kafka.awaitAllBrokers();
    for (var name : List.of("orders", "payments", "lines", "word-counts")) create(name, Map.of());
    for (var name : COMPACTED) {
      create(name, Map.of(
          "cleanup.policy", "compact", "segment.ms", "500", "min.cleanable.dirty.ratio", "0", "delete.retention.ms", "1"));
    }
  }

  /** Waits until compaction has removed aborted records and tombstones, and moves two topics' starts into a batch. */
  String age() throws Exception {
    Check.eventually("Kafka compacts archive", () -> {
      var writes = ledger.writes("archive", READ_UNCOMMITTED);
      var logs = kafka.read(List.of("archive"), READ_UNCOMMITTED);
      var removed = writes.stream().filter(write -> !logs.get(write.partition()).containsKey(write.offset())).toList();
      return removed.size() > writes.size() / 3
          && removed.stream().anyMatch(write -> write.row().value() == null)
          && !ledger.writes("archive", READ_COMMITTED).containsAll(removed);
    });
    // Both clusters go on compacting customers. The gaps in archive stay as they are now.
    set(ConfigResource.Type.TOPIC, "customers", Map.of("delete.retention.ms", "86400000", "segment.ms", "3000"));
    set(ConfigResource.Type.TOPIC, "archive", Map.of(
        "delete.retention.ms", "86400000", "segment.ms", "86400000", "min.compaction.lag.ms", "86400000"));
    var aborted = new ArrayList<>(ledger.writes("payments", READ_UNCOMMITTED));
    aborted.removeAll(ledger.writes("payments", READ_COMMITTED));
    kafka.admin.deleteRecords(Map.of(
        new TopicPartition("orders", 0), RecordsToDelete.beforeOffset(Producers.BATCH_RECORDS + 1),
        new TopicPartition("orders", 1), RecordsToDelete.beforeOffset(-1),
        aborted.get(1).partition(), RecordsToDelete.beforeOffset(aborted.get(1).offset()))).all().get();
    return "log starts: " + kafka.starts(List.of("orders", "payments"));
  }

  void addTopicAndPartition(Producers producers) throws Exception {
    create("audit", Map.of("message.timestamp.type", "LogAppendTime", "compression.type", "zstd"));
    kafka.admin.createPartitions(Map.of("archive", NewPartitions.increaseTo(PARTITIONS + 1))).all().get();
    try (var producer = kafka.producer(Map.of("enable.idempotence", false))) {
      producers.write(producer, 0, "audit");
      producers.write(producer, PARTITIONS, "archive");
    }
  }

  void set(ConfigResource.Type type, String name, Map<String, String> settings) throws Exception {
    var changes = new ArrayList<AlterConfigOp>();
    settings.forEach((key, value) -> changes.add(new AlterConfigOp(new ConfigEntry(key, value), AlterConfigOp.OpType.SET)));
    kafka.admin.incrementalAlterConfigs(Map.of(new ConfigResource(type, name), changes)).all().get();
  }

  private void create(String name, Map<String, String> settings) throws Exception {
    var topic = new NewTopic(name, Optional.of(PARTITIONS), Optional.empty()).configs(settings);
    kafka.admin.createTopics(List.of(topic)).all().get();
    Check.eventually(name + " has leaders", () -> kafka.starts(List.of(name)).size() == PARTITIONS);
  }
}
