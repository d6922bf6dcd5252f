/** The process that instructions.ts runs under callgrind. It prints a line, and waits for one, around each round. */
import { readSync, writeSync } from "node:fs";
import { Bed } from "./bed.ts";
import { oneAtATime } from "./loads.ts";

const [warmUp, rounds] = process.argv.slice(2).map(Number) as [number, number];

function pause(): void {
  writeSync(1, "paused\n");
  readSync(0, Buffer.alloc(1));
}

// The simulator drains the promise callbacks, which it cannot do while a module is being evaluated.
setImmediate(() => {
  const bed = new Bed();
  try {
    bed.start(oneAtATime.nodes, {});
    const run = bed.wait(oneAtATime.prepare(bed));
    bed.wait(run(warmUp));
    for (let round = 0; round < rounds; round++) {
      pause();
      bed.wait(run(oneAtATime.count));
    }
    pause();
  } finally {
    bed.dispose();
  }
  process.exit(0);
});
