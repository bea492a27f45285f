import java.util.*;
import java.util.concurrent.atomic.AtomicInteger;
import org.apache.kafka.clients.producer.*;

/** For each codec, an idempotent and a transactional producer. */
class Producers {
  static final List<String> CODECS = List.of("none", "gzip", "snappy", "lz4", "zstd");
  static final int BATCH_RECORDS = 4;

  record Open(Producer<String, String> producer, List<Ledger.Write> writes) {}

  final List<Worker> workers = new ArrayList<>();
  private final Ledger ledger;
  private final AtomicInteger ids = new AtomicInteger();
  private final List<Open> open = new ArrayList<>();

  Producers(Ledger ledger) {
    this.ledger = ledger;
  }

  void start(Side side) {
    for (var codec : CODECS) {
      var plain = side.producer(Map.of("compression.type", codec));
      var plainTurns = new AtomicInteger(CODECS.indexOf(codec));
      workers.add(new Worker("the " + codec + " producer", plain, () -> {
        write(plain, plainTurns.getAndIncrement() % Topics.PARTITIONS, "orders", "lines");
        return true;
      }));
      var producer = side.producer(Map.of("compression.type", codec, "transactional.id", codec));
      producer.initTransactions();
      var turns = new AtomicInteger(CODECS.indexOf(codec));
      workers.add(new Worker("the transactional " + codec + " producer", producer, () -> {
        int turn = turns.getAndIncrement();
        var transaction = begin(producer, turn % Topics.PARTITIONS, "payments", "customers", "archive");
        // The pause makes the producers' transactions overlap.
        Thread.sleep(Worker.PAUSE_MS);
        end(transaction, turn % 4 != 0);
        return true;
      }));
    }
  }

  void write(Producer<String, String> producer, int partition, String... topics) throws Exception {
    ledger.commit(ledger.send(producer, batches(partition, topics)));
  }

  /** Leaves a transaction open in each of two partitions. */
  void openTransactions(Side side) throws Exception {
    for (int partition = 0; partition < 2; partition++) {
      var producer = side.producer(Map.of("transactional.id", "open-" + partition));
      producer.initTransactions();
      open.add(begin(producer, partition, "payments"));
    }
  }

  /** Commits the first, and aborts the second. */
  void endTransactions() {
    for (var transaction : open) {
      end(transaction, transaction == open.get(0));
      transaction.producer.close();
    }
  }

  private Open begin(Producer<String, String> producer, int partition, String... topics) throws Exception {
    producer.beginTransaction();
    return new Open(producer, ledger.send(producer, batches(partition, topics)));
  }

  private void end(Open transaction, boolean commits) {
    if (commits) {
      transaction.producer.commitTransaction();
      ledger.commit(transaction.writes);
    } else transaction.producer.abortTransaction();
  }

  private List<ProducerRecord<String, String>> batches(int partition, String... topics) {
    var records = new ArrayList<ProducerRecord<String, String>>();
    for (var topic : topics) {
      for (int at = 0; at < BATCH_RECORDS; at++) records.add(record(topic, partition, ids.getAndIncrement()));
    }
    return records;
  }

  private static ProducerRecord<String, String> record(String topic, int partition, int id) {
    // A key that never returns outlives the rest of its batch in a compacted topic.
    var key = topic.equals("orders") && id % 5 == 0 ? null : "key " + (id % 13 == 0 ? id : id % 17);
    var value = id % 11 == 0 ? null : ("value " + id).repeat(id % 7);
    if (topic.equals("lines")) value = "all a" + id % 7 + " b" + id % 11;
    // The timestamps of a batch are out of order.
    var record = new ProducerRecord<>(topic, partition, System.currentTimeMillis() - id % 3 * 50, key, value);
    if (id % 3 > 0) record.headers().add("id", new byte[] {(byte) id, 0, -1}).add("id", null).add("", new byte[0]);
    return record;
  }
}
