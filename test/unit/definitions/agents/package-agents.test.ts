import { readdirSync, readFileSync } from 'node:fs';
import { fileURLToPath } from 'node:url';
import { describe, expect, test } from 'vitest';
import { type AgentDefinition, electionTraits } from '#definitions/agents/definition.ts';
import { lintAgentFile, loadAgentFile } from '#definitions/agents/load.ts';
import { createProgram } from '#surfaces/cli/program.ts';

const AGENTS = new URL('../../../../agents/', import.meta.url);
const DISCOVERED = new URL('../../../../.claude/agents/', import.meta.url);
const files = readdirSync(AGENTS);

const load = (file: string): Promise<AgentDefinition> => loadAgentFile(fileURLToPath(new URL(file, AGENTS)));

/** The one that writes code, for worktrees. */
const CODER = 'coder.md';
const PLANNER = 'planner.md';
const REVIEWER = 'reviewer.md';
const TESTER = 'tester.md';

test('there are nine', () => {
  expect(files).toEqual([
    CODER,
    'crdt-synchronizer.md',
    'performance-benchmarker.md',
    PLANNER,
    'quorum-manager.md',
    'raft-manager.md',
    REVIEWER,
    'security-manager.md',
    TESTER,
  ]);
});

test('.claude/agents is the copy of agents that Claude Code discovers', () => {
  expect(readdirSync(DISCOVERED)).toEqual(files);
  for (const file of files) {
    expect(readFileSync(new URL(file, DISCOVERED)).equals(readFileSync(new URL(file, AGENTS)))).toBe(true);
  }
});

describe.each(files.filter((file) => ![CODER, PLANNER, REVIEWER, TESTER].includes(file)))('%s', (file) => {
  test('has no remark', async () => {
    expect((await lintAgentFile(fileURLToPath(new URL(file, AGENTS)))).diagnostics).toEqual([]);
  });

  test('is called like its file, and says when to use it, with which tools and model', async () => {
    const { description, model, name, tools } = await load(file);
    expect(`${name}.md`).toBe(file);
    expect(description).toContain('Use it ');
    expect(tools.allowed).toEqual(expect.arrayContaining(['Bash', 'Read', 'Grep', 'Glob']));
    // They plan and decide. Other agents write files.
    expect(tools.allowed).not.toEqual(expect.arrayContaining(['Write']));
    expect(model).toHaveLength(1);
  });

  test('has the hooks that all of them have', async () => {
    const { hooks } = await load(file);
    expect(hooks).toEqual((await load('raft-manager.md')).hooks);
    expect(hooks).toMatchObject({ pre: { length: 1 }, post: [] });
  });

  test('names only commands that exist, with options that they take', async () => {
    const { body, hooks } = await load(file);
    const calls = callsIn([body, ...hooks.pre, ...hooks.post].join('\n'));
    expect(calls.length).toBeGreaterThan(3);
    expect(calls.flatMap((call) => objectionTo(call) ?? [])).toEqual([]);
  });
});

test('the coder can edit, has no hooks, and leaves the model to the person who starts it', async () => {
  expect((await lintAgentFile(fileURLToPath(new URL(CODER, AGENTS)))).diagnostics).toEqual([]);
  const { hooks, model, name, tools } = await load(CODER);
  expect(name).toBe('coder');
  expect(tools.allowed).toEqual(expect.arrayContaining(['Read', 'Edit', 'Write']));
  // Alone it would allow every command, everywhere.
  expect(tools.allowed).not.toContain('Bash');
  expect(model).toEqual([]);
  expect([...hooks.pre, ...hooks.post]).toEqual([]);
});

test('the tester has the permissions of the coder except skills, because a build writes files', async () => {
  expect((await lintAgentFile(fileURLToPath(new URL(TESTER, AGENTS)))).diagnostics).toEqual([]);
  const { hooks, model, sandbox, tools: all } = await load(CODER);
  const tools = { ...all, allowed: all.allowed.filter((tool) => tool !== 'Skill') };
  expect(await load(TESTER)).toMatchObject({ name: 'tester', hooks, model, sandbox, tools });
});

test.each([PLANNER, REVIEWER])('%s can only read, has no hooks, and leaves the model to the user', async (file) => {
  expect((await lintAgentFile(fileURLToPath(new URL(file, AGENTS)))).diagnostics).toEqual([]);
  expect(await load(file)).toMatchObject({
    name: file.replace('.md', ''),
    tools: { allowed: ['Read', 'Grep', 'Glob'] },
    model: [],
    hooks: { pre: [], post: [] },
  });
});

describe('what is told of a call that does not exist', () => {
  test.each([
    { call: 'raft-manager status --brief', objection: undefined },
    { call: 'raft-manager task note ID TEXT --fence N', objection: undefined },
    { call: 'raft-manager elect', objection: 'raft-manager elect: no command "elect"' },
    { call: 'raft-manager task burn ID', objection: 'raft-manager task burn ID: no command "burn"' },
    { call: 'raft-manager verify --fast', objection: 'raft-manager verify --fast: no option --fast' },
  ])('$call', ({ call, objection }) => {
    expect(objectionTo(call)).toBe(objection);
  });
});

test('raft-manager stands for election, ahead of ordinary agents', async () => {
  expect(electionTraits(await load('raft-manager.md'))).toEqual({ rank: 2, standing: 'eligible' });
});

/** Between backquotes, and in the lines of scripts up to the end of the command. */
function callsIn(text: string): readonly string[] {
  const quoted = [...text.matchAll(/`(raft-manager [^`]+)`/g)].map(([, call]) => call);
  const scripted = [...text.matchAll(/^\s*(?:if )?(raft-manager [a-z][^;\n]*)/gm)].map(([, call]) => call);
  return [...quoted, ...scripted].flatMap((call) => call ?? []);
}

const program = await createProgram();

function objectionTo(call: string): string | undefined {
  const [, ...words] = call.split(/\s+/);
  let command = program;
  for (const word of words) {
    const sub = command.commands.find((one) => one.name() === word);
    if (sub !== undefined) command = sub;
    else if (command.commands.length > 0 && !word.startsWith('-')) return `${call}: no command "${word}"`;
    if (!word.startsWith('--') || word === '--help' || word === '--version') continue;
    if (!command.options.some(({ long }) => long === word)) return `${call}: no option ${word}`;
  }
  return undefined;
}
