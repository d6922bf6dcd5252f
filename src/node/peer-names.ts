/** Has the other nodes' names looked up in good time. A failover connects to nodes that this one has never needed. */
import type { Foundation } from "./foundation.ts";

export function expectPeers({ ports: { net }, config, identity, metadata }: Foundation): void {
  const isOther = ({ id }: { readonly id: number }): boolean => id !== identity.nodeId;
  // A node that restarts may have a new address, and then registers again.
  metadata.publisher.subscribe(({ before, after }) => {
    if (after.brokers === before.brokers && after.controllers === before.controllers) return;
    const nodes = [...metadata.raft.describe().voters, ...after.controllers.values(), ...after.brokers.values()];
    const addresses = nodes.filter(isOther).flatMap(({ endpoints }): { host: string }[] => [...endpoints.values()]);
    const hosts = new Set([...addresses, ...config.static.quorumBootstrapServers].map(({ host }) => host));
    for (const host of hosts) net.expect?.(host);
  });
}
