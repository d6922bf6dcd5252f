/** The bytes that this process has read from and written to storage devices, as Kafka's LinuxIoMetricsCollector. */
import { type Family, gaugeOf } from "../../common/http/exposition.ts";

/** `procIo` is the text of /proc/self/io. Without it, as on other systems than Linux, there are no metrics. */
export function diskIoMetrics(procIo: string): Family[] {
  const rows = [
    ["read", "Bytes that the process has read from disks, and not from the page cache. Only on Linux."],
    ["write", "Bytes that the process has written to disks, or to the page cache for them. Only on Linux."],
  ] as const;
  return rows.flatMap(([kind, help]) => {
    const bytes = new RegExp(`^${kind}_bytes: (\\d+)$`, "m").exec(procIo)?.[1];
    return bytes === undefined ? [] : gaugeOf(`kafka_server_kafkaserver_linux_disk_${kind}_bytes`, help, Number(bytes));
  });
}
