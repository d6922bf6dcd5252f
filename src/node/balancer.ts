/** Starts the balancer whenever this node is the active controller, once it has a mode or has been given a job. */
import type { Foundation } from "./foundation.ts";
import type { Node } from "./node.ts";

export function followBalancer(foundation: Foundation, node: () => Node, cleanup: AsyncDisposableStack): void {
  const { config, identity, metadata, onFatal } = foundation;
  const { controller, publisher, raft } = metadata;
  let startedEpoch = -1;
  let isStopped = false;
  cleanup.defer(() => {
    isStopped = true;
  });
  const check = (): void => {
    const { epoch } = raft.leader;
    if (epoch === startedEpoch || !controller.isActive) return;
    const hasJobs = config.get("odradek.balancer.request") !== "" || config.get("odradek.balancer.status") !== "";
    if (!hasJobs && !config.get("odradek.balancer.growth.enable") && config.get("odradek.balancer.mode") === "off")
      return;
    startedEpoch = epoch;
    const isActive = (): boolean => !isStopped && controller.isActive && raft.leader.epoch === epoch;
    import("./balancer-driver.ts").then(({ runBalancer }) => runBalancer(foundation, node(), isActive)).catch(onFatal);
  };
  publisher.subscribe(check);
  metadata.onControllerLost(() => {
    if (raft.leader.leaderId === identity.nodeId) controller.whenActive(check);
  });
}
