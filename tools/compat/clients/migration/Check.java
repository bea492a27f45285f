import java.util.*;
import java.util.concurrent.*;
import org.apache.kafka.common.errors.RetriableException;

/** Assertions and waits. */
class Check {
  static final long WITHIN_SECONDS = 90;

  static void that(boolean condition, String problem) {
    if (!condition) throw new AssertionError(problem);
  }

  /** Names the first key that differs. */
  static <K, V> void equal(String what, Map<K, V> actual, Map<K, V> expected) {
    var keys = new LinkedHashSet<>(expected.keySet());
    keys.addAll(actual.keySet());
    for (var key : keys) {
      if (Objects.equals(actual.get(key), expected.get(key))) continue;
      throw new AssertionError("%s has %s at %s, expected %s".formatted(what, actual.get(key), key, expected.get(key)));
    }
  }

  static void eventually(String what, Callable<Boolean> condition) throws Exception {
    long deadline = System.nanoTime() + TimeUnit.SECONDS.toNanos(WITHIN_SECONDS);
    for (String lastError = ""; ; Thread.sleep(200)) {
      Worker.throwIfAnyFailed();
      try {
        if (condition.call()) return;
      } catch (ExecutionException error) {
        if (!(error.getCause() instanceof RetriableException)) throw error;
        lastError = ", after " + error.getCause();
      }
      that(System.nanoTime() < deadline, "not within " + WITHIN_SECONDS + " s: " + what + lastError);
    }
  }
}
