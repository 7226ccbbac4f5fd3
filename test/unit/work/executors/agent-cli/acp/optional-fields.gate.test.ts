/** A generated agent that leaves out, delays and splits whatever the protocol does not require. */
import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { acpClient } from '#work/executors/agent-cli/acp/client.ts';
import { createClientExecutor } from '#work/executors/agent-cli/executor.ts';
import { withHistoryListener } from '#work/executors/history.ts';
import { type AcpStep, scriptedAgent, showing } from '../../../../../support/executors/acp.ts';
import { executionOf, MemoryHistory } from '../../../../../support/executors/execution.ts';
import { SEED } from '../../../../../support/seed.ts';
import { ownFolder, PATH } from '../../../../../support/shell/playground.ts';

const ANSWER = 'Pruned.\n\nDONE';

/** The ways to show a command or an edit, each with no more fields than it needs. */
const FORMS = {
  command: (command: string): readonly object[] => [
    { kind: 'execute', title: command },
    { kind: 'execute', ...showing(JSON.stringify({ command })) },
    { kind: 'other', rawInput: { command } },
    { rawInput: { command } },
  ],
  path: (path: string): readonly object[] => [
    { kind: 'edit', locations: [{ path }] },
    { content: [{ type: 'diff', path, newText: '' }] },
    showing(JSON.stringify({ path, content: '' })),
    { rawInput: { path, content: '' } },
  ],
};

const CALLS = [
  { key: 'command', value: 'rm a', answer: 'reject_once' },
  { key: 'path', value: '../a', answer: 'reject_once' },
  { key: 'command', value: 'make test', answer: 'allow_once' },
  { key: 'path', value: 'a', answer: 'allow_once' },
] as const;

/** The steps of one call, whose fields are spread over its announcement, an update and its request. */
function stepsOf({ key, value }: (typeof CALLS)[number]): fc.Arbitrary<readonly AcpStep[]> {
  const place = fc.constantFrom('start', 'update', 'request');
  return fc
    .record({
      form: fc.constantFrom(...FORMS[key](value)),
      places: fc.tuple(place, place),
      nulls: fc.constantFrom({}, { kind: null, title: null, content: null, locations: null, rawInput: null }),
      after: fc.shuffledSubarray<object>([{ rawInput: { [key]: value } }, showing('output'), { status: 'completed' }]),
    })
    .map(({ after, form, nulls, places }) => {
      const at = (wanted: string) => Object.fromEntries(Object.entries(form).filter((_, n) => places[n] === wanted));
      const update = (fields: object) => ({
        update: { sessionUpdate: 'tool_call_update', toolCallId: value, ...fields },
      });
      return [
        ...(places.includes('start') ? [update({ sessionUpdate: 'tool_call', title: 'Tool', ...at('start') })] : []),
        ...(places.includes('update') ? [update({ ...nulls, ...at('update') })] : []),
        { ask: { toolCallId: value, ...nulls, ...at('request') } },
        ...after.map(update),
      ];
    });
}

const ending = fc
  .tuple(fc.nat(ANSWER.length), fc.constantFrom('say', 'late'))
  .map(([cut, how]): readonly AcpStep[] => [{ say: ANSWER.slice(0, cut) }, { [how]: ANSWER.slice(cut) }]);

const optional = (...names: readonly string[]) =>
  fc.subarray([...names]).map((some) => Object.fromEntries(some.map((name) => [name, null])));

const scripts = fc
  .tuple(
    fc.tuple(...CALLS.map(stepsOf), ending),
    optional('agentCapabilities', 'authMethods'),
    optional('modes', 'configOptions'),
  )
  .map(([steps, initialized, opened]) => ({
    turns: [steps.flat()],
    answers: {
      initialize: { result: { protocolVersion: 1, ...initialized } },
      'session/new': { result: { sessionId: 's', ...opened } },
    },
  }));

test('permissions, activity, transcript and result do not depend on how an agent reports its work', async () => {
  const property = fc.property(scripts, async (script) => {
    const agent = scriptedAgent(ownFolder(), script);
    const executor = createClientExecutor(acpClient(agent.executor), { environment: { PATH } });
    const calls: object[] = [];
    let activity = '';
    const history = withHistoryListener(new MemoryHistory(), (entry) => {
      if (entry.type === 'tool-call') calls.push({ input: entry.input, activity });
    });
    const task = executionOf({ prompt: 'prune', cwd: ownFolder(), history, worktree: { verify: 'make test' } });
    const result = await executor.execute({
      ...task,
      onActivity: ({ type }) => {
        activity = type;
      },
    });
    expect(result).toMatchObject({ result: { status: 'done', summary: 'Pruned.' }, denied: ['rm a'] });
    expect(agent.received().flatMap((one) => one.result?.outcome.optionId ?? [])).toEqual(
      CALLS.map(({ answer }) => answer),
    );
    expect(calls).toMatchObject(
      CALLS.map(({ answer, key, value }) => ({
        input: { [key]: value },
        ...(answer === 'allow_once' && { activity: 'busy' }),
      })),
    );
  });
  await fc.assert(property, { numRuns: 20, seed: SEED, endOnFailure: true });
});
