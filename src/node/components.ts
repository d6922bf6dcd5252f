/** The components that log lines name. */
import type { Logger } from "../../base/ports.ts";
import type { Component } from "../broker/config/log-levels.ts";

/** The same ports, with a logger that names the component. */
export function loggingAs<Some extends { readonly logger: Logger }>(component: Component, ports: Some): Some {
  return { ...ports, logger: ports.logger.child?.(component) ?? ports.logger };
}
