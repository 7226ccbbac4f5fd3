import { expect, test } from 'vitest';
import { stopOf } from '#work/attempt/endings/stops.ts';
import { AgentRounds } from '#work/attempt/worker/agent-rounds.ts';
import { claudeCode } from '#work/executors/agent-cli/claude-code/client.ts';
import { executionOf } from '../../../../support/executors/execution.ts';
import { setUpClient } from './setup.ts';

const PROXY = 'http://ann:hunter2@proxy.invalid';
const SHOWN = 'http://ann:***@proxy.invalid';

test("a proxy's password reaches neither the answer nor the cause", async () => {
  const permission_denials = [{ tool_name: 'Bash', tool_use_id: 't', tool_input: { command: `echo ${PROXY}` } }];
  const answers = ['Began.', `Used ${PROXY}`].map((text) => ({
    lines: [{ type: 'result', subtype: 'success', result: `${text}\nDONE`, permission_denials }],
  }));
  const client = setUpClient(claudeCode, answers, { HTTPS_PROXY: PROXY, RAFT_MANAGER_STEERING: 'off' });
  const nothing = () => undefined;
  const lease = { inbox: { take: nothing, confirm: nothing, notes: () => [] }, takeComments: nothing } as never;
  const executor = { execute: () => client.execute() };
  const rounds = new AgentRounds(executor, executionOf({ prompt: 'Prune.' }), { lease, isSteerable: false });
  await rounds.run();
  const end = await rounds.run('Continue.');
  expect(end.result?.answer).toBe(`Used ${SHOWN}`);
  expect(stopOf(end, 'a')?.cause?.problem).toBe(`permission denied: echo ${SHOWN}`);
});
