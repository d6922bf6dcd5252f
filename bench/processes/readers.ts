/** HTTP clients that each repeat one read. Prints how many were served, and how many were rejected with 429. */
import type { ReadersJob, ReadersResult } from "../interfaces/requests.ts";

const { url, readers, ms }: ReadersJob = JSON.parse(process.argv[2] as string);
const result = { served: 0, rejected: 0 } satisfies ReadersResult;
const untilMs = performance.now() + ms;

async function read(): Promise<void> {
  while (performance.now() < untilMs) {
    const response = await fetch(url);
    await response.bytes();
    if (response.ok) result.served++;
    else if (response.status === 429) result.rejected++;
    else throw new Error(`A read failed with status ${response.status}`);
  }
}

await Promise.all(Array.from({ length: readers }, read));
console.log(JSON.stringify(result));
