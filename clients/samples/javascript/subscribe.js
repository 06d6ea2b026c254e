// Prints an endpoint's rows whenever they change, until Ctrl-C. See docs/clients.md.

const { API_URL, API_KEY } = process.env;
const socket = new WebSocket(API_URL.replace(/^http/, "ws").replace("/api/v1/tenants/", "/ws/"));
const send = (message) => socket.send(JSON.stringify(message));

socket.addEventListener("open", () => {
  send({ type: "auth", token: API_KEY });
  send({ type: "subscribe", id: 1, endpoint: "top_products", params: { p_region: "华东" } });
});

socket.addEventListener("message", (event) => {
  const { type, data, error } = JSON.parse(event.data);
  if (type === "error") throw new Error(`${error.code}: ${error.message}`);
  if (type === "result") console.log(`live: ${data.map(({ product, sold }) => `${product} ${sold}`).join(", ")}`);
});

// A subscription ends with its socket. An application would connect and subscribe again.
socket.addEventListener("close", ({ code }) => {
  throw new Error(`the socket was closed with code ${code}`);
});
