import static java.util.stream.Collectors.*;
import static org.apache.kafka.common.IsolationLevel.READ_COMMITTED;

import java.time.Duration;
import java.util.*;
import java.util.concurrent.ConcurrentHashMap;
import org.apache.kafka.clients.admin.*;
import org.apache.kafka.clients.consumer.*;
import org.apache.kafka.common.TopicPartition;

/** The groups, whose ids start with their protocol, and what each received from each cluster. */
class Groups {
  static final List<String> TOPICS = List.of("orders", "payments");
  /** Finishes its jobs on Kafka. The other groups stop with a lag. */
  static final String DRAINED = "share-drained";
  static final Duration POLL = Duration.ofMillis(100);

  record Delivery(String group, Side side, TopicPartition partition, long offset) {}

  final List<Worker> workers = new ArrayList<>();
  final List<String> ids;
  private final Set<Delivery> deliveries = ConcurrentHashMap.newKeySet();

  Groups(List<String> ids) {
    this.ids = ids;
  }

  void start(Side side) {
    for (var id : ids) {
      if (isShare(id)) {
        var consumer = new KafkaShareConsumer<String, String>(side.consumerSettings(Map.of("group.id", id)));
        consumer.subscribe(topicsOf(id));
        workers.add(new Worker(id, consumer, () -> {
          boolean received = note(id, side, consumer.poll(POLL));
          consumer.commitSync();
          return received;
        }));
      } else {
        var consumer = new KafkaConsumer<String, String>(side.consumerSettings(Map.of(
            "group.id", id, "group.protocol", id, "isolation.level", "read_committed",
            "auto.offset.reset", "earliest", "auto.commit.interval.ms", 500)));
        consumer.subscribe(topicsOf(id));
        workers.add(new Worker(id, consumer, () -> note(id, side, consumer.poll(POLL))));
      }
    }
  }

  static boolean isShare(String id) {
    return id.startsWith("share");
  }

  /** Kafka 4.4.0 can fail every fetch of a share group while it filters aborted records, so these read no transactions. */
  static List<String> topicsOf(String id) {
    return isShare(id) ? List.of("lines") : TOPICS;
  }

  void stopLagging() throws Exception {
    Worker.stop(workers, id -> !id.equals(DRAINED));
  }

  void drain(Side kafka) throws Exception {
    if (!ids.contains(DRAINED)) return;
    Check.eventually(DRAINED + " has no lag", () ->
        shareOffsets(kafka, DRAINED).values().stream().allMatch(info -> info.lag().equals(Optional.of(0L))));
    Worker.stop(workers);
  }

  String comparePositions(Side kafka, Side ottla) throws Exception {
    var all = new ArrayList<>(ids);
    all.remove(DRAINED);
    all.add("word-count");
    for (var id : all) {
      var expected = positions(kafka, id);
      Check.that(!expected.isEmpty(), "group " + id + " has no positions on Kafka");
      Check.equal("group " + id + " on Ottla", positions(ottla, id), expected);
    }
    return String.join(", ", all);
  }

  /** Waits until each group has every committed record. Ottla must have sent it only those that were left. */
  String check(Side kafka, Side ottla, Ledger ledger) throws Exception {
    var expected = new HashSet<Delivery>();
    for (var id : ids) {
      var starts = kafka.starts(topicsOf(id));
      var positions = positions(kafka, id);
      for (var partition : starts.keySet()) {
        for (long offset : ledger.log(partition, READ_COMMITTED).tailMap(starts.get(partition)).keySet()) {
          // A share group with a lag keeps only its start offset, so finished jobs above it run again.
          boolean repeats = id.equals("share") && offset >= positions.get(partition).offset();
          if (repeats || !deliveries.contains(new Delivery(id, kafka, partition, offset))) {
            expected.add(new Delivery(id, ottla, partition, offset));
          }
        }
      }
    }
    for (var delivery : expected) Check.eventually(delivery + " arrives", () -> deliveries.contains(delivery));
    Worker.stop(workers);
    var extra = deliveries.stream().filter(one -> one.side == ottla && !expected.contains(one)).limit(5).toList();
    Check.that(extra.isEmpty(), "repeated or aborted: " + extra);
    var again = expected.stream()
        .filter(one -> deliveries.contains(new Delivery(one.group, kafka, one.partition, one.offset)))
        .collect(groupingBy(Delivery::group, counting()));
    return "%d deliveries from Kafka, %d from Ottla; jobs that ran again: %s"
        .formatted(deliveries.size() - expected.size(), expected.size(), again);
  }

  private boolean note(String id, Side side, ConsumerRecords<String, String> records) {
    for (var record : records) {
      deliveries.add(new Delivery(id, side, new TopicPartition(record.topic(), record.partition()), record.offset()));
    }
    return !records.isEmpty();
  }

  private static Map<TopicPartition, OffsetAndMetadata> positions(Side side, String id) throws Exception {
    if (!isShare(id)) return side.admin.listConsumerGroupOffsets(id).partitionsToOffsetAndMetadata().get();
    var positions = new HashMap<TopicPartition, OffsetAndMetadata>();
    shareOffsets(side, id).forEach((partition, info) -> positions.put(partition, new OffsetAndMetadata(info.startOffset())));
    return positions;
  }

  private static Map<TopicPartition, SharePartitionOffsetInfo> shareOffsets(Side side, String id) throws Exception {
    return side.admin.listShareGroupOffsets(Map.of(id, new ListShareGroupOffsetsSpec())).all().get().get(id);
  }
}
