import java.util.*;
import java.util.concurrent.Callable;
import java.util.function.Predicate;

/** A thread that repeats a client's step, and closes the client when it is stopped. */
class Worker {
  static final long PAUSE_MS = 200;
  private static volatile AssertionError failure;

  private final Thread thread;
  private volatile boolean running = true;
  private volatile long steps;

  /** `step` returns whether it made progress. */
  Worker(String name, AutoCloseable client, Callable<Boolean> step) {
    thread = new Thread(() -> {
      try (client) {
        for (; running; Thread.sleep(PAUSE_MS)) if (step.call()) steps++;
      } catch (Throwable error) {
        failure = new AssertionError(name + " failed: " + error, error);
      }
    }, name);
    thread.start();
  }

  static void throwIfAnyFailed() {
    if (failure != null) throw failure;
  }

  /** Waits for two steps of each, because the first may have begun before this call. */
  static void awaitProgress(List<Worker> workers) throws Exception {
    var before = workers.stream().map(worker -> Map.entry(worker, worker.steps)).toList();
    for (var entry : before) {
      var worker = entry.getKey();
      Check.eventually(worker.thread.getName() + " makes progress", () -> worker.steps >= entry.getValue() + 2);
    }
  }

  static void stop(List<Worker> workers) throws Exception {
    stop(workers, name -> true);
  }

  static void stop(List<Worker> workers, Predicate<String> byName) throws Exception {
    var chosen = workers.stream().filter(worker -> byName.test(worker.thread.getName())).toList();
    for (var worker : chosen) worker.running = false;
    for (var worker : chosen) worker.thread.join();
    workers.removeAll(chosen);
  }
}
