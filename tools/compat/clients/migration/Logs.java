import static org.apache.kafka.common.IsolationLevel.*;

import java.util.*;
import org.apache.kafka.clients.admin.OffsetSpec;
import org.apache.kafka.common.IsolationLevel;

/** Compares Ottla's logs with Kafka's, and both with the ledger. */
record Logs(Side kafka, Side ottla, Ledger ledger) {
  static final List<String> COUNTS = List.of("word-counts");

  /** Waits until Ottla has what Kafka has now. */
  void awaitCopy() throws Exception {
    var topics = kafka.topics();
    var ends = kafka.ends(topics, READ_UNCOMMITTED);
    Check.eventually("Ottla reaches " + ends, () -> {
      var copied = ottla.ends(topics, READ_UNCOMMITTED);
      return ends.keySet().stream().allMatch(partition -> copied.getOrDefault(partition, -1L) >= ends.get(partition));
    });
  }

  /** The producers must have stopped. */
  String compare() throws Exception {
    var topics = kafka.topics();
    var starts = kafka.starts(topics);
    var counts = new EnumMap<IsolationLevel, Integer>(IsolationLevel.class);
    Check.equal("Ottla's start", ottla.starts(Groups.TOPICS), kafka.starts(Groups.TOPICS));
    for (var level : IsolationLevel.values()) {
      Check.eventually("the " + level + " ends are equal", () -> ottla.ends(topics, level).equals(kafka.ends(topics, level)));
      var copies = ottla.read(topics, level);
      kafka.read(topics, level).forEach((partition, log) -> {
        if (hasOwnGaps(partition.topic())) return;
        Check.equal(level + " " + partition + " on Ottla", copies.get(partition).tailMap(starts.get(partition)), log);
        counts.merge(level, log.size(), Integer::sum);
      });
    }
    var orders = ledger.writes("orders", READ_COMMITTED);
    var time = OffsetSpec.forTimestamp(orders.get(orders.size() / 2).row().timestamp());
    Check.equal("Ottla's search by time",
        ottla.offsets(Groups.TOPICS, time, READ_UNCOMMITTED), kafka.offsets(Groups.TOPICS, time, READ_UNCOMMITTED));
    return "equal records: " + counts + "; " + checkLedger(kafka) + "; " + checkLedger(ottla);
  }

  String checkLedger(Side side) throws Exception {
    var starts = kafka.starts(Topics.IN_LEDGER);
    int count = 0;
    int compacted = 0;
    for (var level : IsolationLevel.values()) {
      var stable = side.ends(Topics.IN_LEDGER, READ_COMMITTED);
      var logs = side.read(Topics.IN_LEDGER, level);
      for (var partition : starts.keySet()) {
        var what = level + " " + partition + " on " + side;
        var log = logs.get(partition);
        long end = level == READ_COMMITTED ? stable.get(partition) : Long.MAX_VALUE;
        var expected = ledger.log(partition, level).subMap(starts.get(partition), end);
        if (level == READ_UNCOMMITTED) {
          count += expected.size();
          compacted += expected.size() - log.size();
        }
        if (Topics.COMPACTED.contains(partition.topic())) {
          if (level == READ_COMMITTED) Check.equal(what, lastValues(log), lastValues(expected));
          expected.keySet().retainAll(log.keySet());
        }
        Check.equal(what, log, expected);
      }
    }
    return side + " matches " + count + " writes, less " + compacted + " compacted";
  }

  /** Waits until Kafka Streams has counted the lines that are acknowledged now. */
  void awaitCounts(Side side) throws Exception {
    int words = words().values().stream().mapToInt(count -> count).sum();
    Check.eventually("Kafka Streams counts " + words + " words on " + side, () ->
        side.ends(COUNTS, READ_COMMITTED).values().stream().mapToLong(end -> end).sum() >= words
            && side.read(COUNTS, READ_COMMITTED).values().stream().mapToInt(Map::size).sum() >= words);
  }

  /** Each word's counts must be exactly 1, 2, 3 and so on. */
  String checkCounts() throws Exception {
    ottla.awaitMarkers(COUNTS);
    var counts = new HashMap<String, Integer>();
    for (var log : ottla.read(COUNTS, READ_COMMITTED).values()) {
      for (var row : log.values()) {
        int expected = counts.merge(row.key(), 1, Integer::sum);
        if (Integer.parseInt(row.value()) != expected) throw new AssertionError(row + " should count " + expected);
      }
    }
    Check.equal("word-counts", counts, words());
    return counts.get("all") + " lines";
  }

  /** Each replica compacts on its own, so only the ledger can judge these topics. */
  private boolean hasOwnGaps(String topic) {
    return topic.equals("customers") || topic.equals("archive") && kafka.brokersCount() > 1;
  }

  private Map<String, Integer> words() {
    var words = new HashMap<String, Integer>();
    for (var line : ledger.writes("lines", READ_COMMITTED)) {
      for (var word : line.row().value().split(" ")) words.merge(word, 1, Integer::sum);
    }
    return words;
  }

  private static Map<String, Side.Row> lastValues(SortedMap<Long, Side.Row> log) {
    var rows = new HashMap<String, Side.Row>();
    for (var row : log.values()) rows.put(row.key(), row.value() == null ? null : row);
    return rows;
  }
}
