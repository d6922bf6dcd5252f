/** The variables with which Confluent's schema registry and REST Proxy turn some of their routes off. */
import { unescape as decodePercents } from "node:querystring";
import { HttpError } from "../../../common/http/errors.ts";
import { routedUrl } from "../../../services/registry/routes/urls.ts";

const isV3 = (path: string): boolean => /^\/+(kafka\/+)?v3(\/|$)/.test(path);

/** By the setting: whether a request is one of those that its value `false` turns off. */
const switches = {
  "api.v2.enable": (_: string, path: string): boolean => path !== "/" && !isV3(path),
  "api.v3.enable": (_: string, path: string): boolean => isV3(path),
  "mode.mutability": (method: string, path: string): boolean =>
    /^\/+mode(\/|$)/.test(path) && !["GET", "HEAD", "OPTIONS"].includes(method),
} as const;

export type RouteSwitch = keyof typeof switches;

export const isRouteSwitch = (name: string): name is RouteSwitch => Object.hasOwn(switches, name);

/** Reads the path as the broker's router does, so that no other spelling of it passes. @throws HttpError */
export function checkSwitches(switchedOff: readonly RouteSwitch[], method: string, url: string): void {
  if (switchedOff.length === 0) return;
  if (!url.startsWith("/")) throw new HttpError(400, "INVALID_REQUEST", "The request's target must be a path.");
  const path = decodePercents(routedUrl(url).replace(/[?#;].*/s, ""));
  const name = switchedOff.find((each) => switches[each](method, path));
  if (name === undefined) return;
  throw new HttpError(name === "mode.mutability" ? 422 : 404, "INVALID_REQUEST", `${name}=false turns this route off.`);
}
