/** Makes requests through an HTTP proxy. It loads undici, so it is imported only when a proxy applies. */
import { fetch, ProxyAgent } from 'undici';

/** The proxy agents by the URL of their proxy, kept so that connections are reused. */
const agents = new Map<string, ProxyAgent>();

/** Uses the `fetch` of undici: that of Node is another version, which need not accept this dispatcher. */
export function fetchThrough(proxy: string, url: URL, init: RequestInit): Promise<Response> {
  // Many proxies allow tunnels only to port 443, so plain HTTP is forwarded.
  const dispatcher = agents.getOrInsertComputed(proxy, () => new ProxyAgent({ uri: proxy, proxyTunnel: false }));
  return fetch(url, { ...(init as object), dispatcher }) as Promise<unknown> as Promise<Response>;
}
