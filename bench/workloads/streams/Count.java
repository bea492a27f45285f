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
    // Otherwise a restarted instance would first wait 45 s for its predecessor's session to expire.
    settings.put("group.instance.id", "only");

    var text = Serdes.String();
    var builder = new StreamsBuilder();
    var source = builder.stream("input", Consumed.with(text, text));
    var input = arguments[3].equals("keyBy")
        ? source.groupBy((key, value) -> key + "x", Grouped.with("moved", text, text))
        : source.groupByKey();
    KStream<String, Long> counts = !arguments[3].equals("totals")
        ? input.windowedBy(TimeWindows.ofSizeWithNoGrace(Duration.ofMinutes(1))).count().toStream((key, count) -> key.key())
        : input.count().toStream();
    counts.mapValues(count -> count.toString()).to(arguments[1], Produced.with(text, text));
    new KafkaStreams(builder.build(), settings).start();
  }
}
