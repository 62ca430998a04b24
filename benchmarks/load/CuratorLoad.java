import java.io.BufferedReader;
import java.io.InputStreamReader;
import java.util.concurrent.CountDownLatch;
import org.apache.curator.framework.CuratorFramework;
import org.apache.curator.framework.CuratorFrameworkFactory;
import org.apache.curator.framework.recipes.atomic.DistributedAtomicLong;
import org.apache.curator.framework.recipes.cache.CuratorCache;
import org.apache.curator.framework.recipes.cache.CuratorCacheListener;
import org.apache.curator.framework.recipes.locks.InterProcessMutex;
import org.apache.curator.framework.recipes.queue.SimpleDistributedQueue;
import org.apache.curator.retry.RetryOneTime;

/** Does the tasks of suites/interfaces/znodes.ts with Curator. Reads lines of "TASK PATH COUNT", and answers each when it is done. */
public class CuratorLoad {
  public static void main(String[] args) throws Exception {
    CuratorFramework client = CuratorFrameworkFactory.newClient(args[0], new RetryOneTime(100));
    client.start();
    client.blockUntilConnected();
    System.out.println("ready");
    BufferedReader input = new BufferedReader(new InputStreamReader(System.in));
    for (String line = input.readLine(); line != null; line = input.readLine()) {
      String[] words = line.split(" ");
      run(client, words[0], words[1], Integer.parseInt(words[2]));
      System.out.println("done");
    }
  }

  private static void run(CuratorFramework client, String task, String path, int count) throws Exception {
    switch (task) {
      case "read" -> {
        CountDownLatch answers = new CountDownLatch(count);
        for (int n = 0; n < count; n++) client.getData().inBackground((unused, event) -> answers.countDown()).forPath(path);
        answers.await();
      }
      case "cache" -> {
        CountDownLatch filled = new CountDownLatch(1);
        try (CuratorCache cache = CuratorCache.build(client, path)) {
          cache.listenable().addListener(CuratorCacheListener.builder().forInitialized(filled::countDown).build());
          cache.start();
          filled.await();
        }
      }
      case "lock" -> {
        InterProcessMutex lock = new InterProcessMutex(client, path);
        for (int n = 0; n < count; n++) {
          lock.acquire();
          lock.release();
        }
      }
      case "count" -> {
        DistributedAtomicLong counter = new DistributedAtomicLong(client, path, new RetryOneTime(100));
        for (int n = 0; n < count; n++) counter.increment();
      }
      case "queue" -> {
        SimpleDistributedQueue queue = new SimpleDistributedQueue(client, path);
        for (int n = 0; n < count; n++) queue.offer(new byte[100]);
        for (int n = 0; n < count; n++) queue.take();
      }
      default -> throw new IllegalArgumentException("unknown task " + task);
    }
  }
}
