import { mkdirSync, symlinkSync } from 'node:fs';
import { join } from 'node:path';
import type { ToolCallUpdate } from '@agentclientprotocol/sdk/unstable';
import { expect, test } from 'vitest';
import { RequestPolicy } from '#work/executors/agent-cli/acp/permissions.ts';
import type { Execution } from '#work/executors/port.ts';
import { agentWith, executionOf } from '../../../../../support/executors/execution.ts';
import { ownFolder } from '../../../../../support/shell/playground.ts';

type Call = Omit<ToolCallUpdate, 'toolCallId'>;

interface Row {
  readonly why: string;
  readonly call: Call;
  readonly keys?: string;
  /** The script that runs a command in the sandbox. */
  readonly shell?: string;
  readonly task?: Partial<Execution>;
}

/** A worktree with links to a directory and a missing file outside, and a link from there back into it. */
function policyOf({ keys = '', shell, task }: Omit<Row, 'call' | 'why'>): RequestPolicy {
  const top = ownFolder();
  const cwd = join(top, 'tree');
  for (const path of ['tree/src', 'outside/deep']) mkdirSync(join(top, path), { recursive: true });
  symlinkSync('../outside/deep', join(cwd, 'link'));
  symlinkSync('../outside/missing', join(cwd, 'broken'));
  symlinkSync('../tree/src', join(top, 'outside/back'));
  return new RequestPolicy(
    executionOf({ agent: agentWith(keys), cwd, worktree: { verify: 'make test' }, ...task }),
    shell,
  );
}

const whyDenied = (row: Row) => policyOf(row).whyDenied({ toolCallId: '1', ...row.call });
const at = (kind: NonNullable<Call['kind']>, path: string): Call => ({ kind, locations: [{ path }] });
const run = (command: unknown, more = {}): Call => ({ kind: 'execute', rawInput: { command, ...more } });
const fetch = (url: string): Call => ({ kind: 'fetch', rawInput: { url } });
const diff = (path: string): Call => ({ content: [{ type: 'diff', path, newText: '' }] });
const sandbox = (mode: string) => ({ sandbox: { mode, unasked: true } as never });
const LISTED = 'tools: Edit, Bash(git diff *)';
const TESTER = { keys: LISTED, shell: '/box/bash', task: sandbox('auto') };

test.each<Row>([
  { why: 'a new file in the worktree', call: at('edit', 'src/new/a.ts') },
  { why: '`..` that stays inside', call: at('edit', 'src/../a.ts') },
  { why: 'a diff without a kind', call: diff('a.ts') },
  { why: 'an edit with Write alone', keys: 'tools: Write', call: at('edit', 'a.ts') },
  {
    why: 'an edit that the mode leaves to the tools',
    keys: 'tools: Edit\npermissionMode: default',
    call: at('edit', 'a'),
  },
  {
    why: "a tester's edit, which has no swarm",
    task: { consultation: { rules: [], message: '' }, swarm: {} as never },
    call: at('edit', 'a'),
  },
  { why: 'a read', call: at('read', 'src') },
  { why: '`verify`', call: run('make test') },
  { why: 'a listed command as words', keys: LISTED, call: run(['git', 'diff', 'a b']) },
  { why: 'a granted command', task: { granted: ['npm ci && ls'] }, call: run('npm ci && ls') },
  { why: 'a grant without a worktree', task: { granted: ['ls'], worktree: undefined as never }, call: run('ls') },
  { why: 'any command with Bash', keys: 'tools: Bash', call: run('a | b') },
  { why: 'any command under strict', keys: LISTED, task: sandbox('strict'), call: run('a | b', { cwd: '/tmp' }) },
  { why: 'any command in the sandbox', ...TESTER, call: run(`/box/bash -c 'a | b\necho '\\''$c'\\'''`) },
  { why: 'the same as words', ...TESTER, call: run(['/box/bash', '-c', 'a | b']) },
  { why: 'a listed domain', keys: 'tools: WebFetch(domain:*.example)', call: fetch('https://a.example/b') },
])('allowed: $why', async (row) => {
  expect(await whyDenied(row)).toBeUndefined();
});

test.each<Row & { reason: string }>([
  { why: 'a path outside', call: at('edit', '../outside/a'), reason: 'outside the workspace' },
  { why: 'a read outside', call: at('read', '/etc/hosts'), reason: 'outside the workspace' },
  { why: 'a link that leads outside', call: at('edit', 'link/a'), reason: 'outside the workspace' },
  { why: '`..` after a link', call: at('edit', 'link/../a'), reason: 'outside the workspace' },
  { why: '`..` after a missing directory', call: at('edit', 'new/../link/../a'), reason: 'ENOENT' },
  { why: 'a broken link', call: at('edit', 'broken'), reason: 'broken symbolic link' },
  { why: 'a link outside that leads inside', call: at('delete', '../outside/back'), reason: 'outside the workspace' },
  { why: 'the worktree itself', call: at('delete', '.'), reason: 'workspace itself' },
  { why: 'the home directory', call: at('edit', '~/a'), reason: 'not a plain path' },
  { why: "git's own file", call: at('edit', '.git'), reason: 'git runs commands' },
  { why: 'a move to the outside', call: { ...at('move', 'a'), rawInput: { destination: '../a' } }, reason: 'outside' },
  {
    why: 'a nested path',
    call: { ...at('edit', 'a'), rawInput: { edits: [{ file_path: '../a' }] } },
    reason: 'outside',
  },
  { why: 'a read with a diff', keys: 'tools: Read', call: { ...diff('a'), kind: 'read' }, reason: 'not allowed' },
  { why: 'an edit without a path', call: { kind: 'edit' }, reason: 'names no file' },
  { why: 'an unknown kind', keys: 'tools: Edit, Bash', call: at('other', 'a'), reason: 'cannot be classified' },
  { why: 'a change of the mode', call: { kind: 'switch_mode' }, reason: 'cannot be classified' },
  {
    why: 'an edit without a worktree',
    task: { worktree: undefined as never },
    call: at('edit', 'a'),
    reason: 'not allowed',
  },
  { why: 'an edit in the mode default', keys: 'permissionMode: default', call: at('edit', 'a'), reason: 'not allowed' },
  {
    why: 'an edit in the mode plan',
    keys: 'tools: Edit\npermissionMode: plan',
    call: at('edit', 'a'),
    reason: 'may not edit',
  },
  { why: 'an edit outside a pattern', keys: 'tools: Edit(docs/**)', call: at('edit', 'a'), reason: 'not allowed' },
  { why: 'one denied tool for edits', keys: 'disallowedTools: Write', call: at('edit', 'a'), reason: 'may not edit' },
  {
    why: 'a command only in the title',
    keys: 'tools: Bash',
    call: { kind: 'execute', title: 'ls' },
    reason: 'no command',
  },
  { why: 'a second command', keys: LISTED, call: run('git diff; rm a'), reason: 'single simple command' },
  {
    why: 'a list with another command',
    call: { kind: 'execute', rawInput: { commands: ['make test', 'ls'] } },
    reason: 'not allowed',
  },
  { why: 'further arguments', task: { granted: ['git'] }, call: run('git', { args: ['push'] }), reason: 'not allowed' },
  { why: 'another directory', call: run('make test', { workdir: 'link' }), reason: 'outside the workspace' },
  { why: 'variables', call: run('make test', { env: { PATH: '.' } }), reason: 'environment variables' },
  {
    why: 'a sandbox that does not confine the agent',
    keys: LISTED,
    task: sandbox('auto'),
    call: run('ls'),
    reason: 'not allowed',
  },
  {
    why: 'a grant without a shell',
    keys: 'tools: Edit',
    task: { granted: ['ls'] },
    call: run('ls'),
    reason: 'not allowed',
  },
  {
    why: 'a grant against a deny rule',
    keys: 'disallowedTools: Bash(rm *)',
    task: { granted: ['rm a'] },
    call: run('rm a'),
    reason: 'not allowed',
  },
  { why: 'a command beside the sandbox', ...TESTER, call: run('ls'), reason: 'not allowed' },
  { why: 'the same with Bash', ...TESTER, keys: 'tools: Bash', call: run('ls'), reason: 'not allowed' },
  { why: 'a command after the sandbox', ...TESTER, call: run("/box/bash -c 'a'; rm 'b'"), reason: 'single simple' },
  { why: 'a line after the sandbox', ...TESTER, call: run("/box/bash -c \n'ls'"), reason: 'single simple' },
  { why: 'an expansion before the sandbox', ...TESTER, call: run('/box/bash -c "$(ls)"'), reason: 'single simple' },
  {
    why: 'a deny rule in the sandbox',
    ...TESTER,
    keys: `${LISTED}\ndisallowedTools: Bash(rm *)`,
    call: run("/box/bash -c 'ls; rm a'"),
    reason: 'a deny rule',
  },
  {
    why: 'a move to a file of which a part is executed',
    call: { ...at('move', 'a'), rawInput: { destination: 'package.json' } },
    reason: 'cannot write package.json',
  },
  { why: 'the web', call: fetch('https://a.example'), reason: 'not allowed' },
  { why: 'a file as an address', keys: 'tools: WebFetch', call: fetch('file:///etc/hosts'), reason: 'no web address' },
])('denied: $why', async (row) => {
  expect(await whyDenied(row)).toContain(row.reason);
});

test('a denied command is reported with the reason why a grant would not help', async () => {
  const policy = policyOf({});
  for (const call of [run('npm ci'), run('ls', { cwd: '..' })]) await policy.whyDenied({ toolCallId: '1', ...call });
  expect(policy.denials.report).toEqual({
    denied: ['npm ci', 'ls'],
    ungrantable: [{ command: 'ls', cause: expect.stringContaining('outside the workspace') }],
  });
});
