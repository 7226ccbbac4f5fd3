import { mkdirSync, symlinkSync } from 'node:fs';
import { join } from 'node:path';
import type { ToolCallUpdate } from '@agentclientprotocol/sdk/unstable';
import { expect, test } from 'vitest';
import { RequestPolicy } from '#work/executors/agent-cli/acp/permissions.ts';
import { updatedCall } from '#work/executors/agent-cli/acp/tool-call.ts';
import type { Execution } from '#work/executors/port.ts';
import { showing } from '../../../../../support/executors/acp.ts';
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

const whyDenied = async (row: Row) =>
  (await policyOf(row).decide(updatedCall(undefined, { toolCallId: '1', ...row.call }))).reason;
const titled = (title: string, text = ''): Call => ({ kind: 'execute', title, ...showing(text) });
const other = (rawInput: object): Call => ({ kind: 'other', rawInput });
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
  { why: 'no address, if any is allowed', keys: 'tools: WebFetch', call: { kind: 'fetch' } },
  { why: 'a title with a remark', call: titled('make test ./...', '[in src] (Run `make`.)') },
  { why: 'a title that the content repeats', call: titled('make test', '```sh\nmake test\n```') },
  { why: 'a granted title', task: { granted: ['npm ci && ls'] }, call: titled('npm ci && ls') },
  { why: 'a listed title like a sentence', keys: 'tools: Bash(Rscript *)', call: titled('Rscript a.R') },
  { why: 'arguments in the content', call: titled('Bash', '{"command": "make test"}') },
  { why: 'the arguments of a command', call: other({ command: 'make test', timeout_secs: 9 }) },
  { why: 'the arguments of an edit', call: other({ path: 'a', before: 'b', after: 'c' }) },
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
  { why: 'a change of the mode', call: { kind: 'switch_mode' }, task: sandbox('strict'), reason: 'its mode' },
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
  { why: 'a title with a second command', call: titled('make test; rm a'), reason: 'single simple' },
  { why: 'a title that is cut off', call: titled('make test a…'), reason: 'no command' },
  { why: 'a title of another kind', call: { title: 'make test' }, reason: 'cannot be classified' },
  { why: 'a title against the content', call: titled('make test', 'Running: rm a'), reason: 'no command' },
  { why: 'a title against shown arguments', call: titled('make test', '{"command": "rm a"}'), reason: 'no command' },
  { why: 'shown arguments against a title', call: titled('rm a', '{"command": "make test"}'), reason: 'no command' },
  { why: 'a title beside incomplete arguments', call: titled('make test', '{"command": "r'), reason: 'no command' },
  {
    why: 'a title beside unknown arguments',
    call: { ...titled('make test'), rawInput: { script: 'rm a' } },
    reason: 'no command',
  },
  { why: 'a title in another directory', call: titled('make test', '[in ../outside]'), reason: 'outside' },
  { why: 'a granted description', task: { granted: ['Run it'] }, call: titled('Run it'), reason: 'no command' },
  { why: 'the name of a tool', task: { granted: ['bash'] }, call: titled('bash'), reason: 'no command' },
  { why: 'two names for the command', call: run('make test', { cmd: 'ls' }), reason: 'not allowed' },
  { why: 'an unlisted command of the kind other', call: other({ command: 'ls' }), reason: 'not allowed' },
  { why: 'an edit of the kind other outside', call: other({ path: '../a', content: '' }), reason: 'outside' },
  { why: 'a command for a host', call: other({ command: 'make test', host: 'a' }), reason: 'cannot be classified' },
  { why: 'an upload', call: other({ path: 'a', content: '', repo: 'b' }), reason: 'cannot be classified' },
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

test.each<Row & { choices: number }>([
  { why: 'a command', call: titled('Run the tests'), choices: 2 },
  { why: "a tester's command", ...TESTER, call: titled('Shell'), choices: 1 },
  { why: 'an edit', call: { kind: 'edit' }, choices: 1 },
  { why: 'an unknown tool', call: other({ input: 'a' }), choices: 1 },
  { why: 'a command under a deny rule', keys: 'disallowedTools: Bash(rm *)', call: titled('Shell'), choices: 0 },
])('$why that cannot be read is allowed by exactly the choices that its denial names', async (row) => {
  const reason = (await whyDenied(row)) ?? '';
  const keys = `${row.keys === LISTED ? '' : (row.keys ?? '')}\ntools: Edit, Bash`;
  const named = [reason.includes('--sandbox strict'), reason.includes('"Bash"')];
  const after = [await whyDenied({ ...row, task: sandbox('strict') }), await whyDenied({ ...row, keys })];
  expect(after.map((one) => one === undefined)).toEqual(named);
  expect(named.filter(Boolean)).toHaveLength(row.choices);
});

test('a denied command is reported with the reason why a grant would not help', async () => {
  const policy = policyOf({});
  for (const call of [run('npm ci'), run('ls', { cwd: '..' })]) await policy.decide({ toolCallId: '1', ...call });
  expect(policy.denials.report).toEqual({
    denied: ['npm ci', 'ls'],
    ungrantable: [{ command: 'ls', cause: expect.stringContaining('outside the workspace') }],
  });
});
