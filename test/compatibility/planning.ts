import { once } from 'node:events';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { json } from 'node:stream/consumers';
import type { MessagesBody } from '../support/anthropic-api/request.ts';
import { type Reply, says } from '../support/anthropic-api/script.ts';
import { sendAnswer } from '../support/anthropic-api/stream.ts';
import type { Place, Release } from './release.ts';

const PLAN = JSON.stringify({ tasks: [{ id: 'write', title: 'Write it', prompt: 'Write it.' }] });
const ANSWER = says(PLAN) as Extract<Reply, { kind: 'answer' }>;

/** Plans a goal with a mock of the Messages API. An `exec:` planner reports no usage, so it would leave no cost file. */
export async function planGoal(
  release: Release,
  { goal, place }: { readonly goal: string; readonly place: Place },
): Promise<void> {
  const server = createServer(async (request, response) =>
    sendAnswer(response, (await json(request)) as MessagesBody, ANSWER),
  );
  await once(server.listen(0, '127.0.0.1'), 'listening');
  const url = `http://127.0.0.1:${(server.address() as AddressInfo).port}`;
  const environment = { ...place.environment, ANTHROPIC_API_KEY: 'made-up', ANTHROPIC_BASE_URL: url };
  const args = ['plan', goal, '--executor', 'claude', '--out', '../planned.yaml', '--force'];
  await release.run(args, { ...place, environment }).finally(() => server.close());
}
