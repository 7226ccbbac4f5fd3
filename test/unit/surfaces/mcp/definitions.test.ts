import { describe, expect, test } from 'vitest';
import { priceOfTools } from '#surfaces/mcp/main.ts';
import { sessionName } from '#surfaces/mcp/session.ts';
import { openPlayground } from '../../../support/claude-code/playground.ts';
import { connectClient } from '../../../support/mcp/client.ts';

/** The maximum size of the definitions. Tokenizers need fewer tokens for JSON than one per 3.5 characters. */
const MAX_TOKENS = 5_200;

/** The tools that start, accept or end work. */
const CONTROL = ['run_start', 'task_review', 'run_update', 'run_land'];

describe('the definitions of the tools', () => {
  test('are nineteen', async () => {
    const { tools } = await priceOfTools();
    expect(tools.map(({ name }) => name)).toEqual([
      'run_start',
      'task_review',
      'run_update',
      'run_land',
      'run_status',
      'task_submit',
      'task_next',
      'task_update',
      'task_list',
      'files_reserve',
      'files_release',
      'swarm_status',
      'members',
      'log_tail',
      'verify',
      'quorum',
      'security',
      'crdt',
      'performance',
    ]);
  });

  test('are twelve for work alone', async () => {
    const { tools } = await priceOfTools('work');
    expect(tools.map(({ name }) => name)).toEqual([
      'run_start',
      'task_review',
      'run_update',
      'run_land',
      'run_status',
      'task_submit',
      'task_next',
      'task_update',
      'task_list',
      'files_reserve',
      'files_release',
      'swarm_status',
    ]);
  });

  test('have at most the documented size', async () => {
    const { characters, tokens, tools } = await priceOfTools();
    expect(characters).toBe(JSON.stringify({ tools }).length);
    expect(tokens).toBe(Math.ceil(characters / 3.5));
    expect(tokens).toBeLessThan(MAX_TOKENS);
  });

  test('are exactly what a client receives', async () => {
    const { client } = await connectClient(openPlayground());
    const { tools } = await client.listTools();
    // The order of the fields may differ, their size may not.
    const { characters, tools: promised } = await priceOfTools();
    expect(tools).toEqual(promised);
    expect(JSON.stringify({ tools }).length).toBe(characters);
  });

  test.each([
    { why: 'a coding agent', environment: { RAFT_MANAGER_WORK: 'mark' } },
    { why: 'a shell command', environment: { TASK_ID: 'a', FENCE: '7', RAFT_MANAGER_DIR: '/swarm' } },
  ])('lack those that accept work inside the task of $why', async ({ environment }) => {
    const { client } = await connectClient(openPlayground(), { environment });
    const all = (await priceOfTools()).tools.map(({ name }) => name);
    const listed = (await client.listTools()).tools.map(({ name }) => name);
    expect(listed).toEqual(all.filter((name) => !CONTROL.includes(name)));
    await expect(client.callTool({ name: 'run_land', arguments: { run: 'plan' } })).rejects.toThrow('not found');
  });

  test('have titles, schemas and the hints by which users allow them', async () => {
    const { tools } = await priceOfTools();
    for (const { annotations, inputSchema, name, outputSchema, title } of tools) {
      expect(title).not.toBe('');
      expect(annotations).toMatchObject({ readOnlyHint: expect.any(Boolean), openWorldHint: CONTROL.includes(name) });
      expect(inputSchema).toMatchObject({ type: 'object', additionalProperties: false });
      expect(outputSchema).toMatchObject({ type: 'object', required: expect.any(Array) });
    }
    const readOnly = tools.filter(({ annotations }) => annotations.readOnlyHint).map(({ name }) => name);
    expect(readOnly).toEqual(['run_status', 'task_list', 'swarm_status', 'members', 'log_tail']);
    const destructive = tools.filter(({ annotations }) => annotations.destructiveHint);
    expect(destructive.map(({ name }) => name)).toEqual([...CONTROL, 'task_update', 'security']);
  });
});

describe("a session's name", () => {
  test.each([
    { why: 'is the beginning of a UUID', id: '7bc84685-5f77-426e-b29c-389853cf0141', name: 'mcp-7bc84685' },
    { why: 'is any other id as it is', id: 'build-bot', name: 'mcp-build-bot' },
    { why: 'has no characters that ids exclude', id: 'a b/../c', name: 'mcp-a-b-..-c' },
    { why: 'is shortened', id: 'x'.repeat(100), name: `mcp-${'x'.repeat(36)}` },
    { why: 'exists for an empty id', id: '', name: 'mcp-' },
  ])('$why', ({ id, name }) => {
    expect(sessionName(id)).toBe(name);
  });
});
