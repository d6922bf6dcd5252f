/** A time as JSON writes it: ISO 8601 in UTC. It reads no clock, so code that runs in the simulator may use it. */
export const isoTime = (ms: number): string => new Date(ms).toISOString();
