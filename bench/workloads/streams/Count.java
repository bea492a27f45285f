import java.time.Duration;
import java.util.Properties;
import org.apache.kafka.common.serialization.Serdes;
import org.apache.kafka.streams.*;
import org.apache.kafka.streams.kstream.*;

/** The same application as count.ts, with the same arguments. */
public class Count {
  public static void main(String[] arguments) {
    var settings = new Properties();
    settings.put("bootstrap.servers", arguments[0]);
    settings.put("application.id", arguments[1]);
    settings.put("state.dir", arguments[2]);
    settings.put("processing.guarantee", "exactly_once_v2");
    if (!arguments[5].equals("default")) settings.put("commit.interval.ms", arguments[5]);
    // Otherwise a restarted instance would first wait 45 s for its predecessor's session to expire.
    settings.put("group.instance.id", "only");

    var text = Serdes.String();
    var texts = Consumed.with(text, text);
    var grace = Duration.ofMillis(Long.parseLong(arguments[4]));
    var builder = new StreamsBuilder();
    var input = builder.stream("input", texts);
    KStream<String, String> results = switch (arguments[3]) {
      case "totals" -> input.groupByKey().count().toStream().mapValues(count -> count.toString());
      case "windows" -> windowed(input.groupByKey(), grace);
      case "keyBy" -> windowed(input.groupBy((key, _) -> key + "x", Grouped.with("moved", text, text)), grace);
      case "table" -> input.join(builder.table("other", texts), (left, right) -> left + right);
      case "join" -> input.join(
          builder.stream("other", texts),
          (left, right) -> left + right,
          JoinWindows.ofTimeDifferenceAndGrace(Duration.ofMillis(5), grace),
          StreamJoined.with(text, text, text));
      default -> throw new IllegalArgumentException(arguments[3]);
    };
    results.to(arguments[1], Produced.with(text, text));
    new KafkaStreams(builder.build(), settings).start();
  }

  static KStream<String, String> windowed(KGroupedStream<String, String> input, Duration grace) {
    return input
        .windowedBy(TimeWindows.ofSizeAndGrace(Duration.ofMinutes(1), grace))
        .count()
        .toStream((key, _) -> key.key())
        .mapValues(count -> count.toString());
  }
}
