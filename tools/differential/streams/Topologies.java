import static java.nio.charset.StandardCharsets.UTF_8;

import java.io.*;
import java.time.Duration;
import java.util.*;
import org.apache.kafka.common.serialization.*;
import org.apache.kafka.common.utils.Bytes;
import org.apache.kafka.streams.*;
import org.apache.kafka.streams.kstream.*;
import org.apache.kafka.streams.state.*;

/** Reads the cases of cases.ts from stdin, and prints what Kafka's TopologyTestDriver makes of each. */
@SuppressWarnings("unchecked")
public class Topologies {
  static final Serde<String> TEXT = Serdes.String();

  final StreamsBuilder builder = new StreamsBuilder();
  final GlobalKTable<String, String> global = builder.globalTable("global");
  final List<Object> nodes = new ArrayList<>();
  final List<String[]> records = new ArrayList<>();

  public static void main(String[] args) throws IOException {
    var in = new BufferedReader(new InputStreamReader(System.in, UTF_8));
    try (var out = new PrintWriter(System.out, false, UTF_8)) {
      var current = new Topologies();
      for (String line; (line = in.readLine()) != null; ) {
        String[] words = line.split(" ", -1);
        switch (words[0]) {
          case "step" -> current.add(words[1], numbers(words[2]), numbers(words[3]));
          case "run" -> {
            current.run(out);
            current = new Topologies();
          }
          default -> current.records.add(words);
        }
      }
    }
  }

  void run(PrintWriter out) {
    var config = new Properties();
    config.put("default.key.serde", Serdes.StringSerde.class);
    config.put("default.value.serde", Serdes.StringSerde.class);
    // Otherwise the driver writes a checkpoint file after each record.
    config.put("processing.guarantee", "exactly_once_v2");
    // Emit every update, and emit closed windows without waiting for the clock.
    config.put("statestore.cache.max.bytes", 0);
    config.put("__emit.interval.ms.kstreams.windowed.aggregation__", 0L);
    config.put("__emit.interval.ms.kstreams.outer.join.spurious.results.fix__", 0L);
    try (var driver = new TopologyTestDriver(builder.build(), config)) {
      for (String[] record : records) {
        driver.createInputTopic(record[0], TEXT.serializer(), TEXT.serializer())
            .pipeInput(orNull(record[1]), orNull(record[2]), Long.parseLong(record[3]));
      }
      for (int index = 0; index < nodes.size(); index++) {
        var topic = driver.createOutputTopic("out" + index, TEXT.deserializer(), TEXT.deserializer());
        for (var record : topic.readRecordsToList()) {
          out.println("out" + index + " " + record.key() + " " + record.value() + " " + record.timestamp());
        }
      }
    }
    out.println();
  }

  void add(String kind, int[] inputs, int[] times) {
    Object node = node(kind, inputs, Arrays.stream(times).mapToObj(Duration::ofMillis).toList());
    int index = nodes.size();
    nodes.add(node);
    (node instanceof KTable ? text(table(index)) : stream(index)).to("out" + index, Produced.with(TEXT, TEXT));
  }

  Object node(String kind, int[] in, List<Duration> times) {
    String name = "step" + nodes.size();
    var emit = kind.endsWith("Final") ? EmitStrategy.onWindowClose() : EmitStrategy.onWindowUpdate();
    ValueJoiner<Object, Object, String> pair = Topologies::pair;
    ValueJoiner<String, String, String> marked = (left, right) -> pair(left, right == null ? "unmatched" : right);
    KeyValueMapper<String, String, String> keyOf = (key, value) -> "k" + hash(value) % 3;
    Aggregator<String, String, String> add = (key, value, sum) -> fold(sum, value);
    return switch (kind) {
      case "stream" -> builder.stream("in" + nodes.size());
      case "table" -> builder.table("in" + nodes.size(), Materialized.as(name));
      case "filter" -> stream(in[0]).filter((key, value) -> hash(value) % 4 != 0);
      case "map", "mapAsync" -> stream(in[0]).mapValues((key, value) -> pair(key, value));
      case "flatMap" -> stream(in[0]).flatMapValues(value -> List.of(value + "x", value + "y").subList(0, hash(value) % 3));
      case "merge" -> stream(in[0]).merge(stream(in[1]));
      case "keyBy" -> stream(in[0]).selectKey(keyOf).repartition();
      case "count" -> stream(in[0]).groupByKey().count();
      case "aggregate" -> stream(in[0]).groupByKey().aggregate(() -> "", add);
      case "toStream" -> text(table(in[0]));
      // With the default retention, a jump in time expires a window before its final result.
      case "window", "windowFinal" -> results(stream(in[0]).groupByKey()
          .windowedBy(TimeWindows.ofSizeAndGrace(times.get(0), times.get(1)).advanceBy(times.get(2)))
          .emitStrategy(emit)
          .aggregate(() -> "", add, Materialized.<String, String, WindowStore<Bytes, byte[]>>as(name)
              .withRetention(Duration.ofDays(1))));
      // Kafka also merges the initial value with the first session, which must change nothing.
      case "session", "sessionFinal" -> results(stream(in[0]).groupByKey()
          .windowedBy(SessionWindows.ofInactivityGapAndGrace(times.get(0), times.get(1)))
          .emitStrategy(emit)
          .aggregate(() -> "", add, (key, one, other) -> one.isEmpty() ? other : fold(one, other),
              Materialized.<String, String, SessionStore<Bytes, byte[]>>as(name)
                  .withRetention(times.get(0).plus(times.get(1)).plusMillis(1))));
      case "tableJoin" -> stream(in[0]).join(table(in[1]), pair);
      case "tableLeftJoin" -> stream(in[0]).leftJoin(table(in[1]), pair);
      case "globalJoin" -> stream(in[0]).join(global, keyOf, pair);
      case "globalLeftJoin" -> stream(in[0]).leftJoin(global, keyOf, pair);
      case "streamJoin" -> stream(in[0]).join(stream(in[1]), marked, within(times));
      case "streamLeftJoin" -> stream(in[0]).leftJoin(stream(in[1]), marked, within(times));
      case "tablesJoin" -> table(in[0]).join(table(in[1]), pair, Materialized.as(name));
      case "tablesLeftJoin" -> table(in[0]).leftJoin(table(in[1]), pair, Materialized.as(name));
      default -> throw new IllegalArgumentException("unknown kind of step: " + kind);
    };
  }

  KStream<String, String> stream(int index) {
    return (KStream<String, String>) nodes.get(index);
  }

  KTable<String, Object> table(int index) {
    return (KTable<String, Object>) nodes.get(index);
  }

  static KStream<String, String> text(KTable<String, Object> table) {
    return table.toStream().mapValues(value -> Objects.toString(value, null));
  }

  /** Moves the window from the key into the value. Kafka takes that for a new key. */
  static KStream<String, String> results(KTable<Windowed<String>, String> windows) {
    return windows.toStream().map((key, value) ->
        KeyValue.pair(key.key(), key.window().start() + "-" + key.window().end() + "=" + value)).repartition();
  }

  static JoinWindows within(List<Duration> times) {
    return JoinWindows.ofTimeDifferenceAndGrace(times.get(0), times.get(1));
  }

  static int hash(String text) {
    return String.valueOf(text).hashCode() & 0x7fffffff;
  }

  static String pair(Object left, Object right) {
    return left + "+" + right;
  }

  static String fold(String sum, String value) {
    return String.valueOf(hash(pair(sum, value)));
  }

  static String orNull(String word) {
    return word.equals("null") ? null : word;
  }

  static int[] numbers(String list) {
    return list.isEmpty() ? new int[0] : Arrays.stream(list.split(",")).mapToInt(Integer::parseInt).toArray();
  }
}
