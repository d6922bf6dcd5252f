/** Worker threads in the simulator: a scan runs inline, and its result arrives late, out of order or not at all. */
import type { BatchScanner } from "../../base/batch-scanner.ts";
import type { Clock } from "../../base/ports.ts";
import { scanBatch } from "../../protocol/records/scan.ts";
import type { Dice } from "./dice.ts";

/** Most processes have no threads. The others also take small and uncompressed batches. */
export function simScanner(clock: Clock, dice: Dice): BatchScanner | undefined {
  if (dice.chance(0.7)) return undefined;
  return {
    wants: () => true,
    scan(batch) {
      if (dice.chance(0.3)) return null;
      const scan = dice.chance(0.05) ? null : scanBatch(batch);
      const delayMs = dice.unit() * (dice.chance(0.02) ? 200 : 2);
      return new Promise((resolve) => clock.after(delayMs, () => resolve(scan)));
    },
  };
}
