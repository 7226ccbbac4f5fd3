import { once } from 'node:events';
import { createServer, type RequestListener } from 'node:http';
import type { AddressInfo } from 'node:net';
import { json } from 'node:stream/consumers';
import type { MessagesBody } from '../support/anthropic-api/request.ts';
import { says, use, wants } from '../support/anthropic-api/script.ts';
import { sendAnswer } from '../support/anthropic-api/stream.ts';
import type { Place, Release } from './release.ts';

const PLAN = JSON.stringify({ tasks: [{ id: 'write', title: 'Write it', prompt: 'Write it.' }] });
const ANSWER = says(PLAN);

interface Planning {
  readonly goal: string;
  readonly place: Place;
}

/** Plans a goal with a mock of the Messages API. An `exec:` planner reports no usage, so it would leave no cost file. */
export async function planGoal(release: Release, planning: Planning): Promise<void> {
  const { args, place, server } = await servePlanner(planning, async (request, response) =>
    sendAnswer(response, (await json(request)) as MessagesBody, ANSWER),
  );
  await release.run(args, place).finally(() => server.close());
}

/** Kills a planner in its second turn, which leaves its checkout with the stored call. */
export async function killPlanner(release: Release, planning: Planning): Promise<void> {
  const { args, place, server } = await servePlanner(planning, async (request, response) => {
    const body = (await json(request)) as MessagesBody;
    if (body.messages.length > 1) planner.signal('SIGKILL');
    else sendAnswer(response, body, wants(use('Read', { file_path: 'README.md' })));
  });
  const planner = release.start(args, place);
  await planner.ended.finally(() => server.close());
}

/** Starts a mock of the Messages API, and returns the command that plans with it. */
async function servePlanner({ goal, place }: Planning, listener: RequestListener) {
  const server = createServer(listener);
  await once(server.listen(0, '127.0.0.1'), 'listening');
  const url = `http://127.0.0.1:${(server.address() as AddressInfo).port}`;
  const environment = { ...place.environment, ANTHROPIC_API_KEY: 'made-up', ANTHROPIC_BASE_URL: url };
  const args = ['plan', goal, '--executor', 'claude', '--out', '../planned.yaml', '--force'];
  return { args, place: { ...place, environment }, server };
}
