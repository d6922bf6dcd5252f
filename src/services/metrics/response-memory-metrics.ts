/** The memory of responses that clients have not read yet, and what waits for it. */
import type { OutputBudget } from "../../broker/apis/handler/output-budget.ts";
import { type Family, sample } from "../../common/http/exposition.ts";

export function responseMemoryMetrics(output: OutputBudget | undefined): Family[] {
  if (output === undefined) return [];
  return [
    {
      name: "odradek_response_memory_bytes",
      type: "gauge",
      help: "Memory of responses that clients have not read yet. odradek.response.memory.bytes limits it.",
      samples: [sample(output.heldBytes, {})],
    },
    {
      name: "odradek_response_memory_waiting_requests",
      type: "gauge",
      help: "Requests that wait because that memory is over its limit.",
      samples: [sample(output.waitingCount, {})],
    },
  ];
}
