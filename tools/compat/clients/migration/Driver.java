import java.util.*;
import java.util.concurrent.ExecutionException;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.common.config.ConfigResource;
import org.apache.kafka.common.errors.RetriableException;

/**
 * The Java clients of migration/drill.ts. The arguments are Kafka's addresses, Ottla's addresses and the group
 * ids. Each line of input is a command, and its reply is one line: "ok" with a summary, or the error.
 */
public class Driver {
  final Ledger ledger = new Ledger();
  final Producers producers = new Producers(ledger);
  final Side kafka;
  final Side ottla;
  final Groups groups;
  final Topics topics;
  final Logs logs;

  Driver(List<String> arguments) {
    kafka = new Side("Kafka", arguments.get(0));
    ottla = new Side("Ottla", arguments.get(1));
    groups = new Groups(arguments.subList(2, arguments.size()));
    topics = new Topics(kafka, ledger);
    logs = new Logs(kafka, ottla, ledger);
  }

  public static void main(String[] arguments) {
    var driver = new Driver(List.of(arguments));
    for (var input = new Scanner(System.in); input.hasNextLine(); ) {
      try {
        var summary = driver.run(input.nextLine());
        Worker.throwIfAnyFailed();
        System.out.println("ok " + summary);
      } catch (Throwable error) {
        error.printStackTrace();
        System.out.println(error.toString().replace('\n', ' '));
      }
    }
    System.exit(0);
  }

  String run(String command) throws Exception {
    var side = command.endsWith(" ottla") ? ottla : kafka;
    var summary = "";
    switch (command) {
      case "create-topics" -> {
        topics.create();
        for (var id : groups.ids.stream().filter(Groups::isShare).toList()) {
          topics.set(ConfigResource.Type.GROUP, id, Map.of("share.auto.offset.reset", "earliest"));
        }
      }
      case "start kafka", "start ottla" -> {
        groups.start(side);
        producers.start(side);
      }
      case "progress kafka", "progress ottla" -> {
        Worker.awaitProgress(producers.workers);
        Worker.awaitProgress(groups.workers);
        logs.awaitCounts(side);
      }
      case "age-logs" -> summary = topics.age();
      case "add-topic-and-partition" -> topics.addTopicAndPartition(producers);
      case "open-transactions" -> producers.openTransactions(kafka);
      case "end-transactions" -> {
        producers.endTransactions();
        kafka.awaitMarkers(kafka.topics());
      }
      case "recovered" -> {
        kafka.awaitAllBrokers();
        ottla.awaitAllBrokers();
      }
      case "stop-consumers" -> {
        groups.stopLagging();
        Worker.awaitProgress(producers.workers);
      }
      case "stop-producers" -> Worker.stop(producers.workers);
      case "drain-queue" -> groups.drain(kafka);
      case "copied" -> logs.awaitCopy();
      case "counted" -> logs.awaitCounts(ottla);
      case "compare" -> summary = logs.compare();
      case "compare-positions" -> summary = groups.comparePositions(kafka, ottla);
      case "check-groups" -> summary = groups.check(kafka, ottla, ledger);
      case "check-counts" -> summary = logs.checkCounts();
      case "check-ledger" -> {
        ottla.awaitMarkers(Topics.IN_LEDGER);
        summary = logs.checkLedger(ottla);
      }
      case "refused-write" -> summary = refusedWrite();
      case "late-write" -> writeOne(kafka);
      default -> throw new IllegalArgumentException("unknown command " + command);
    }
    return summary;
  }

  String refusedWrite() throws Exception {
    try {
      writeOne(ottla);
    } catch (ExecutionException error) {
      if (error.getCause() instanceof RetriableException) throw error;
      return error.getMessage();
    }
    throw new AssertionError("the mirror took a record");
  }

  static void writeOne(Side side) throws Exception {
    try (var producer = side.producer(Map.of())) {
      producer.send(new ProducerRecord<>("orders", 0, "key", "value")).get();
    }
  }
}
