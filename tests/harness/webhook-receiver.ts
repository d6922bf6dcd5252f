/** An HTTP server that keeps the notifications and counts the pings that it gets. */

export function startReceiver(hostname = "127.0.0.1") {
  const server = Bun.serve({
    hostname,
    port: 0,
    async fetch(request) {
      if (request.method === "GET") receiver.pings++;
      else if (receiver.status < 300) {
        const message = await request.json();
        if (receiver.blockedNodes.includes(message.nodeId)) return new Response("no", { status: 403 });
        receiver.messages.push(message);
      }
      return new Response("ok", { status: receiver.status });
    },
  });
  const receiver = {
    url: `http://${hostname}:${server.port}/hooks/hush`,
    status: 200,
    blockedNodes: [],
    messages: [],
    pings: 0,
    /** For each message, its ids: "+id" was raised, and "-id" cleared. */
    news: () =>
      receiver.messages.map(({ raised, cleared }) =>
        [...raised.map(({ id }) => `+${id}`), ...cleared.map(({ id }) => `-${id}`)].join(" "),
      ),
    [Symbol.dispose]: () => void server.stop(true),
  };
  return receiver;
}
