import java.util.*;
import org.apache.kafka.clients.producer.*;
import org.apache.kafka.common.*;

/** Every write that either cluster acknowledged. */
class Ledger {
  record Write(TopicPartition partition, long offset, Side.Row row) {}

  private final List<Write> acknowledged = new ArrayList<>();
  private final List<Write> committed = new ArrayList<>();

  List<Write> send(Producer<String, String> producer, List<ProducerRecord<String, String>> records) throws Exception {
    var results = records.stream().map(producer::send).toList();
    var writes = new ArrayList<Write>();
    for (int at = 0; at < records.size(); at++) {
      var record = records.get(at);
      var result = results.get(at).get();
      // Kafka acknowledges a retried batch with its highest timestamp, so the reply counts only with LogAppendTime.
      long timestamp = record.topic().equals("audit") ? result.timestamp() : record.timestamp();
      var row = new Side.Row(timestamp, record.key(), record.value(), record.headers());
      writes.add(new Write(new TopicPartition(result.topic(), result.partition()), result.offset(), row));
    }
    synchronized (this) {
      acknowledged.addAll(writes);
    }
    return writes;
  }

  synchronized void commit(List<Write> writes) {
    committed.addAll(writes);
  }

  synchronized List<Write> writes(String topic, IsolationLevel level) {
    var all = level == IsolationLevel.READ_COMMITTED ? committed : acknowledged;
    return all.stream().filter(write -> write.partition.topic().equals(topic)).toList();
  }

  /** What a consumer would read if nothing had been deleted or compacted. */
  TreeMap<Long, Side.Row> log(TopicPartition partition, IsolationLevel level) {
    var log = new TreeMap<Long, Side.Row>();
    for (var write : writes(partition.topic(), level)) {
      if (write.partition.equals(partition) && log.put(write.offset, write.row) != null) {
        throw new AssertionError("the offset of " + write + " was acknowledged twice");
      }
    }
    return log;
  }
}
