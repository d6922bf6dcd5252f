/** The flags of the commands that move partitions. */
import type { OptionSpecs, OptionValues } from "../tool.ts";

export const waitOptions = {
  wait: { extra: true, help: "Show the progress until the moves have ended. Ctrl-C cancels them." },
  "timeout-seconds": {
    value: "seconds",
    type: "int",
    needs: ["wait"],
    extra: true,
    help: "Fail after waiting this long.",
  },
} as const satisfies OptionSpecs;

export const moveOptions = {
  ...waitOptions,
  throttle: {
    value: "bytes",
    type: "long",
    extra: true,
    help: "Bytes per second that each broker copies; 0 is no limit. Default: odradek.balancer.throttle.bytes.per.second.",
  },
} as const satisfies OptionSpecs;

export type MoveOptions = OptionValues<typeof moveOptions> & { readonly json: boolean };
