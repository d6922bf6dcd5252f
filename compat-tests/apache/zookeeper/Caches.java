import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.Callable;
import org.apache.curator.framework.CuratorFramework;
import org.apache.curator.framework.CuratorFrameworkFactory;
import org.apache.curator.framework.recipes.cache.CuratorCache;
import org.apache.curator.framework.recipes.nodes.GroupMember;
import org.apache.curator.retry.RetryForever;
import org.apache.curator.x.discovery.ServiceCache;
import org.apache.curator.x.discovery.ServiceDiscovery;
import org.apache.curator.x.discovery.ServiceDiscoveryBuilder;
import org.apache.curator.x.discovery.ServiceInstance;

/**
 * Curator's cache, group members and service discovery, with three clients under a chroot. Prints "running" once all
 * see each other, and goes on when a line arrives on stdin. The result is what every client sees after each step.
 */
public class Caches {
  static final long WAIT_MS = 30_000;

  static class Service {
    final CuratorFramework client;
    final CuratorCache cache;
    final GroupMember member;
    final ServiceDiscovery<Void> discovery;
    final ServiceCache<Void> instances;

    Service(String servers, String id) throws Exception {
      client = connect(servers + "/caches");
      cache = CuratorCache.build(client, "/settings");
      cache.start();
      member = new GroupMember(client, "/members", id);
      member.start();
      var instance = ServiceInstance.<Void>builder().name("orders").id(id).address("127.0.0.1").port(80).build();
      discovery =
          ServiceDiscoveryBuilder.builder(Void.class).client(client).basePath("/services").thisInstance(instance).build();
      discovery.start();
      instances = discovery.serviceCacheBuilder().name("orders").build();
      instances.startImmediate();
    }

    String view() {
      var settings = cache.stream().filter(node -> node.getPath().startsWith("/settings/db/"));
      return settings.map(node -> node.getPath().substring(13) + "=" + new String(node.getData())).sorted().toList()
          + " " + member.getCurrentMembers().keySet().stream().sorted().toList()
          + " " + instances.getInstances().stream().map(ServiceInstance::getId).sorted().toList();
    }
  }

  static final List<Service> services = new ArrayList<>();
  static final List<String> results = new ArrayList<>();

  public static void main(String[] args) throws Exception {
    CuratorFramework writer = connect(args[0]).usingNamespace("caches/settings/db");
    writer.create().forPath("/host", "a".getBytes());
    for (String id : List.of("x", "y", "z")) services.add(new Service(args[0], id));
    writer.create().forPath("/user", "b".getBytes());
    record("[host=a, user=b] [x, y, z] [x, y, z]");
    System.out.println("running");
    System.in.read();
    writer.setData().forPath("/host", "c".getBytes());
    record("[host=c, user=b] [x, y, z] [x, y, z]");
    writer.delete().quietly().forPath("/user");
    services.remove(2).client.close();
    services.add(new Service(args[0], "w"));
    record("[host=c] [w, x, y] [w, x, y]");
    System.out.println(results);
    System.exit(0);
  }

  static CuratorFramework connect(String servers) {
    CuratorFramework client = CuratorFrameworkFactory.newClient(servers, 20_000, 20_000, new RetryForever(100));
    client.start();
    return client;
  }

  /** Records the clients' different views, once all have the expected one or the time is up. */
  static void record(String expected) throws Exception {
    Callable<String> views = () -> String.join(" or ", services.stream().map(Service::view).distinct().toList());
    long deadline = System.currentTimeMillis() + WAIT_MS;
    // A later look could differ: after a reconnect, service discovery registers its instance again.
    String seen = views.call();
    while (!seen.equals(expected) && System.currentTimeMillis() < deadline) {
      Thread.sleep(20);
      seen = views.call();
    }
    results.add('"' + seen + '"');
  }
}
