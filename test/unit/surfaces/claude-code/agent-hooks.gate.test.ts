import { readFileSync } from 'node:fs';
import { describe, expect, test } from 'vitest';
import { loadAgentFile } from '#definitions/agents/load.ts';
import { TrustStore } from '#definitions/hooks/trust.ts';
import { openPlayground, type Playground, recorded, startSwarm } from '../../../support/claude-code/playground.ts';

const AGENT = 'builder';
const CALL = recorded('PreToolUse', {}, 'Agent');
const RETURN = recorded('PostToolUse', {}, 'Agent');
const { agent_id } = recorded('SubagentStart');

function definition(hooks: string): string {
  return `---\nname: ${AGENT}\ndescription: builds\nhooks:\n${hooks}---\nBuilds.\n`;
}

const NOTES = [
  `  pre: 'echo "pre $TASK ($AGENT_NAME, leader $RAFT_LEADER, quorum $RAFT_QUORUM)" >>notes'`,
  `  post: 'echo "post $TASK $SUCCESS" >>notes'`,
  '',
].join('\n');

/** A project with an agent whose hooks the user allowed. */
async function withAgent(hooks: string, { allowed } = { allowed: true }): Promise<Playground> {
  const play = openPlayground();
  const file = play.write(`.claude/agents/${AGENT}.md`, definition(hooks));
  const { source } = await loadAgentFile(file);
  if (allowed) await new TrustStore(play.environment.RAFT_MANAGER_TRUST_DIR ?? '').allow(source);
  return play;
}

/** The recorded call, for the test's agent. */
function ofAgent(event: typeof CALL, changes: typeof CALL = {}) {
  const { tool_input, tool_response } = event as Record<string, object>;
  return {
    ...event,
    tool_input: { ...tool_input, subagent_type: AGENT },
    tool_response: { ...tool_response, agentType: AGENT },
    ...changes,
  };
}

const startOf = (event: 'SubagentStart' | 'SubagentStop') => recorded(event, { agent_type: AGENT });
const notes = (play: Playground): readonly string[] => play.read('notes').split('\n').slice(0, -1);

describe('the hooks of an agent’s definition', () => {
  test("run before and after its call, with the task's text", async () => {
    const play = await withAgent(NOTES);
    await startSwarm(play);
    expect(await play.hook(ofAgent(CALL))).toEqual({ exitCode: 0, stderr: '', said: undefined });
    expect(notes(play)).toEqual(['pre start an election (builder, leader raft-manager-1, quorum true)']);
    await play.hook(startOf('SubagentStart'));
    await play.hook(startOf('SubagentStop'));
    expect(notes(play).slice(1)).toEqual(['post start an election true']);
  });

  test.each([
    { why: 'SubagentStop comes before PostToolUse', events: [startOf('SubagentStop'), ofAgent(RETURN)] },
    { why: 'PostToolUse comes before SubagentStop', events: [ofAgent(RETURN), startOf('SubagentStop')] },
  ])('post runs once when $why', async ({ events }) => {
    const play = await withAgent(NOTES);
    await startSwarm(play);
    for (const event of [ofAgent(CALL), startOf('SubagentStart'), ...events]) await play.hook(event);
    expect(notes(play).slice(1)).toEqual(['post start an election true']);
  });

  test('run post when a background agent ends, not when its call returns', async () => {
    const play = await withAgent(NOTES);
    await startSwarm(play);
    await play.hook(ofAgent(CALL));
    await play.hook(startOf('SubagentStart'));
    await play.hook(ofAgent(RETURN, { tool_response: { status: 'async_launched', agentId: agent_id } }));
    expect(notes(play)).toHaveLength(1);
    await play.hook(startOf('SubagentStop'));
    expect(notes(play).slice(1)).toEqual(['post start an election true']);
  });

  test('run around all turns of a teammate, which has a name of its own', async () => {
    const play = await withAgent(NOTES);
    await startSwarm(play);
    const mate = { agent_id: 'aann-4b3ac8c67dfe429d', agent_type: 'ann' };
    const { tool_input } = ofAgent(CALL);
    await play.hook(ofAgent(CALL, { tool_input: { ...tool_input, name: 'ann' } }));
    await play.hook(ofAgent(RETURN, { tool_response: { status: 'teammate_spawned', agentId: mate.agent_id } }));
    const team = (members: readonly object[]) =>
      play.write('home/.claude/teams/session-7bc84685/config.json', JSON.stringify({ members }));
    team([{ name: 'ann' }]);
    for (const event of ['SubagentStart', 'SubagentStop', 'SubagentStart']) await play.hook(recorded(event, mate));
    expect(notes(play)).toHaveLength(1);
    team([]);
    await play.hook(recorded('SubagentStop', mate));
    expect(notes(play).slice(1)).toEqual(['post start an election true']);
  });

  test('tell post about a failure', async () => {
    const play = await withAgent(NOTES);
    await startSwarm(play);
    await play.hook(ofAgent(CALL));
    await play.hook(startOf('SubagentStart'));
    const failure = { hook_event_name: 'PostToolUseFailure', tool_response: undefined, error: 'overloaded' };
    await play.hook(ofAgent(RETURN, failure));
    expect(notes(play).slice(1)).toEqual(['post start an election false']);
  });

  test('run once if the plugin is installed twice', async () => {
    const play = await withAgent(NOTES);
    await startSwarm(play);
    const twice = (event: typeof CALL) => Promise.all([play.hook(event), play.hook(event)]);
    for (const event of [ofAgent(CALL), startOf('SubagentStart'), startOf('SubagentStop')]) await twice(event);
    expect(notes(play)).toEqual([
      'pre start an election (builder, leader raft-manager-1, quorum true)',
      'post start an election true',
    ]);
  });

  test('block the call if pre fails, with the reason', async () => {
    const play = await withAgent("  pre: 'echo no quorum here >&2; exit 3'\n");
    await startSwarm(play);
    const { exitCode, stderr, said } = await play.hook(ofAgent(CALL));
    expect({ exitCode, said }).toEqual({ exitCode: 2, said: undefined });
    expect(stderr).toMatch(/the pre hook of builder .*3/);
    expect(stderr).toContain('no quorum here');
  });

  test.each([
    { why: 'with a swarm', start: startSwarm },
    { why: 'without one', start: async () => undefined },
  ])('tell the user what they print, and the agent what pre prints, $why', async ({ start }) => {
    const play = await withAgent("  pre: 'echo \"Preparing <b>$TASK\"'\n  post: 'echo all done'\n");
    await start(play);
    const before = await play.hook(ofAgent(CALL));
    expect(before).toMatchObject({
      exitCode: 0,
      said: { systemMessage: 'raft-manager: the pre hook of builder printed: "Preparing \\u003cb>start an election"' },
    });
    const { said } = await play.hook(startOf('SubagentStart'));
    expect(said).toMatchObject({
      hookSpecificOutput: {
        hookEventName: 'SubagentStart',
        additionalContext: expect.stringContaining('Output of your pre hook: "Preparing \\u003cb>start an election"'),
      },
    });
    expect(await play.hook(startOf('SubagentStop'))).toMatchObject({
      said: { systemMessage: 'raft-manager: the post hook of builder printed: "all done"' },
    });
  });

  test('that print much are quoted with their end', async () => {
    const play = await withAgent("  pre: 'seq 100000; echo the end'\n");
    const { said } = await play.hook(ofAgent(CALL));
    const { systemMessage } = said as { readonly systemMessage: string };
    expect(systemMessage).toMatch(/the end\\n\[more output: \S+\.txt\]"$/);
    expect(systemMessage.length).toBeLessThan(3_000);
  });

  test('warn the user if post fails', async () => {
    const play = await withAgent("  post: 'exit 3'\n");
    await startSwarm(play);
    const { exitCode, said } = await play.hook(ofAgent(RETURN));
    expect(exitCode).toBe(0);
    expect(said).toEqual({ systemMessage: expect.stringContaining('the post hook of builder') });
  });

  test('do not run unless allowed: the agent runs, and the user is warned', async () => {
    const play = await withAgent(NOTES, { allowed: false });
    const { exitCode, said } = await play.hook(ofAgent(CALL));
    expect(exitCode).toBe(0);
    expect(said).toEqual({ systemMessage: expect.stringContaining('raft-manager trust') });
    expect(() => readFileSync(`${play.folder}/notes`)).toThrow('ENOENT');
  });

  test('run without a swarm too', async () => {
    const play = await withAgent(NOTES);
    expect(await play.hook(ofAgent(CALL))).toMatchObject({ exitCode: 0 });
    expect(notes(play)).toEqual(['pre start an election (builder, leader , quorum false)']);
    // The state folder must not appear in git.
    expect(play.read('.git/.raft-manager/.gitignore')).toBe('*\n');
  });
});

test.each([
  { why: 'of another plugin', type: 'other:builder' },
  { why: 'built into Claude Code', type: 'Explore' },
])('an agent $why has no hooks of ours', async ({ type }) => {
  const play = await withAgent(NOTES);
  const call = { ...CALL, tool_input: { prompt: 'look', subagent_type: type } };
  expect(await play.hook(call)).toEqual({ exitCode: 0, stderr: '', said: undefined });
});
