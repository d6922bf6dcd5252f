/** The metadata quorum as this node sees it, and how far the node has applied its log. */
import { progressOf } from "../../broker/apis/55-describe-quorum.ts";
import type { QuorumView, Services } from "../../broker/apis/handler/services.ts";
import { isControllerWithoutVote, rejectedAddresses, voterFaults } from "../../broker/lifecycle/health/voters.ts";
import { type Family, sample } from "../../common/http/exposition.ts";

const gauge = (name: string, help: string, value: number): Family => ({
  name,
  type: "gauge",
  help,
  samples: [sample(value, {})],
});

export function quorumMetrics(services: Services): Family[] {
  const { quorum, image, config } = services;
  const view = quorum();
  const { isBroker, isController } = config.static;
  const { offset } = image().provenance;
  const applied = "The offset of the last metadata record that this node has applied.";
  return [
    gauge(
      "kafka_server_raft_metrics_current_leader",
      "The leader of the metadata quorum; -1 while none is known.",
      view.leaderId ?? -1,
    ),
    gauge("kafka_server_raft_metrics_current_epoch", "The epoch of the metadata quorum.", view.epoch),
    gauge(
      "kafka_server_raft_metrics_high_watermark",
      "High watermark of the metadata log; -1 while unknown.",
      view.highWatermark ?? -1,
    ),
    ...(isBroker ? [gauge("kafka_server_broker_metadata_metrics_last_applied_record_offset", applied, offset)] : []),
    ...(isController
      ? [
          gauge("kafka_controller_kafkacontroller_lastappliedrecordoffset", applied, offset),
          voterMetric(view),
          gauge(
            "odradek_quorum_rejected_addresses",
            "Controllers that advertise an address which the quorum has not accepted.",
            rejectedAddresses(services).length,
          ),
          gauge(
            "odradek_quorum_controller_without_vote",
            "1 if this controller is no voter.",
            Number(isControllerWithoutVote(services)),
          ),
        ]
      : []),
  ];
}

/** Only the leader knows the voters' progress. */
function voterMetric(view: QuorumView): Family {
  const progress = progressOf(view);
  const faults = voterFaults(progress);
  return {
    name: "odradek_quorum_voter_state",
    type: "gauge",
    help: "On the active controller: 1 if the voter is silent, or replaced by a node with a new disk that only observes.",
    samples: progress.currentVoters.flatMap(({ replicaId }) =>
      (["silent", "replaced"] as const).map((state) => {
        const isIn = faults.some((fault) => fault.id === replicaId && fault.state === state);
        return sample(Number(isIn), { voter: String(replicaId), state });
      }),
    ),
  };
}
