/** Removes from a response what may differ between two workers. The order of all other fields counts. */
import type { Exchange } from "./requests.ts";

const sorted = (object: object) => Object.fromEntries(Object.entries(object).sort(([a], [b]) => (a < b ? -1 : 1)));
const isFilePlugin = (name: string) => name.startsWith("org.apache.kafka.connect.file.");
/** Of a connector's common settings, those that tools look for. A worker has one version of each plugin. */
const isCompared = (name: string) => !/plugin\.version$|\.converter$/.test(name);

function masked(key: string, value) {
  // Java's hash maps have no order.
  if (key === "config" || key === "partition") return sorted(value);
  // By default our tasks wait for ever for a cause that can pass, and Apache's not at all.
  if (value?.name === "errors.retry.timeout") {
    return Object.fromEntries(Object.entries(value).map(([name, text]) => [name, text === "-1" ? "0" : text]));
  }
  // Only ours reports a task's progress.
  if (key === "lag" || key === "metrics") return undefined;
  // Our plugins declare no 16-bit settings.
  if (key === "type" && value === "SHORT") return "INT";
  // How a form presents a setting.
  if (["documentation", "importance", "width", "display_name", "order_in_group", "recommended_values"].includes(key))
    return typeof value;
  return value;
}

export function comparable(line: string, { status, location, body }: Exchange): Exchange {
  const [method, path] = line.split(" ");
  let value = JSON.parse(body || "null");
  if (status < 300) {
    // Java responds to a write before it has created the tasks.
    if (status === 201) value.tasks = [];
    if (method === "GET" && /^\/connectors\/.*\/config$/.test(path)) value = sorted(value);
    if (method === "GET" && /^\/connector-plugins\/.*\/config$/.test(path)) {
      value = sorted(Object.fromEntries(value.filter(({ name }) => isCompared(name)).map((each) => [each.name, each])));
    }
    if (path.endsWith("/validate")) {
      const configs = value.configs.filter((each) => isCompared(each.value.name));
      // Java drops a value that it cannot parse.
      for (const each of configs) if (each.value.errors.length > 0) each.value.value = null;
      value = {
        ...value,
        groups: value.groups.sort(),
        configs: sorted(Object.fromEntries(configs.map((each) => [each.value.name, each]))),
      };
    }
    // Each worker has connectors and converters that the other lacks.
    if (/^\/connector-plugins(\?|$)/.test(path)) {
      value = value.filter(
        (each) => isFilePlugin(each.class) || /^org\.apache\.kafka\.connect\.(?!mirror)/.test(each.class),
      );
      value = value.sort((a, b) => (a.type + a.class < b.type + b.class ? -1 : 1));
    }
    if (path === "/admin/loggers") value = { root: value.root };
  }
  return { status, location, body: JSON.stringify(value, masked) };
}
