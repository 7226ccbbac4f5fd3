import { readFileSync, symlinkSync } from 'node:fs';
import { join } from 'node:path';
import { afterEach, describe, expect, test, vi } from 'vitest';
import { lintAgent, loadAgentFile } from '#definitions/agents/load.ts';
import { RELEASED_AGENTS, WORKTREE_AGENT } from '#definitions/agents/places.ts';
import { openTrustStore } from '#work/executors/trust/hook-policy.ts';
import { decideUnasked, sandboxModeOf, taskHosts } from '#work/executors/trust/sandbox-trust.ts';
import { readRegistryFile } from '#work/sandbox/repository-registries.ts';
import { makeMachine } from '../../../e2e/sandbox/machine.ts';
import { agentWith } from '../../../support/executors/execution.ts';

afterEach(() => vi.unstubAllEnvs());

const textOf = (lines: string): string => `---\nname: a\ndescription: d\n${lines}\n---\nWork.\n`;

function openMachine() {
  const machine = makeMachine();
  vi.stubEnv('RAFT_MANAGER_TRUST_DIR', join(machine.top, 'trust'));
  const agentAt = (path: string, text: string) => {
    machine.write(path, text);
    return loadAgentFile(join(machine.top, path));
  };
  return { ...machine, agentAt };
}

test.each([
  { task: undefined, file: undefined, mode: 'off' },
  { task: undefined, file: 'auto', mode: 'auto' },
  { task: 'off', file: 'auto', mode: 'off' },
  { task: 'strict', file: 'off', mode: 'strict' },
  { task: 'off', file: 'strict', mode: 'strict' },
] as const)('a task with $task and an agent with $file run in mode $mode', ({ file, mode, task }) => {
  expect(sandboxModeOf(task ? { sandbox: task } : {}, file ? agentWith(`sandbox: ${file}`) : agentWith())).toBe(mode);
});

test("a misspelt mode is an error, and another tool's setting is ignored", () => {
  const codes = (lines: string) =>
    lintAgent({ path: 'a.md', text: textOf(lines), sha256: '' }).diagnostics.map(({ code }) => code);
  expect(['sandbox: strcit', 'sandbox: {image: x}'].map(codes)).toEqual([['invalid-sandbox'], ['ignored-field']]);
});

describe('any command may run in the sandbox', () => {
  test('for copies of the packaged coder, also of earlier releases', async () => {
    const { agentAt, checkout } = openMachine();
    const copy = await agentAt('checkout/.claude/agents/coder.md', readFileSync(WORKTREE_AGENT, 'utf8'));
    const { sandbox: _sandbox, ...rest } = copy;
    const earlier = { ...rest, source: { ...copy.source, sha256: RELEASED_AGENTS['coder.md']?.[0] ?? '' } };
    expect([copy, earlier].map((agent) => decideUnasked(agent, checkout))).toEqual([
      { unasked: true },
      { unasked: true },
    ]);
  });

  test("for a repository's agent only while the user has allowed its text", async () => {
    const { agentAt, checkout } = openMachine();
    const agent = await agentAt('checkout/a.md', textOf('sandbox: auto'));
    const refused = { unasked: false, notice: expect.stringContaining(`trust ${checkout}/a.md`) };
    expect(decideUnasked(agent, join(checkout, 'package'))).toEqual(refused);
    await openTrustStore().allow(agent.source);
    expect(decideUnasked(agent, checkout)).toEqual({ unasked: true });
    expect(decideUnasked(await agentAt('checkout/a.md', textOf('sandbox: strict')), checkout)).toEqual(refused);
  });

  test("for the user's own agent, unless it is denied or the repository links to it", async () => {
    const { agentAt, checkout } = openMachine();
    const agent = await agentAt('home/a.md', textOf('sandbox: auto'));
    expect(decideUnasked(agent, checkout).unasked).toBe(true);
    const path = join(checkout, 'link.md');
    symlinkSync(agent.source.path, path);
    expect(decideUnasked({ ...agent, source: { ...agent.source, path } }, checkout).unasked).toBe(false);
    await openTrustStore().deny(agent.source);
    expect(decideUnasked(agent, checkout).unasked).toBe(false);
  });

  test('for no agent without the field, without a shell, or with deny rules for files', async () => {
    const { agentAt, checkout } = openMachine();
    const restrictions = [
      'tools: Read',
      'disallowedTools: Bash',
      'permissionMode: plan',
      'disallowedTools: Read(.env)',
    ];
    for (const lines of ['tools: Bash(make)', ...restrictions.map((line) => `sandbox: auto\n${line}`)]) {
      expect(decideUnasked(await agentAt('home/a.md', textOf(lines)), checkout).unasked, lines).toBe(false);
    }
  });
});

test("a repository's registry counts only while the user has allowed the file", async () => {
  const { checkout, environment, write } = openMachine();
  const hosts = () => taskHosts({ sandboxHosts: ['listed.test'] }, checkout, environment);
  const ignored = { hosts: ['listed.test'], notices: [expect.stringContaining(`trust ${checkout}/.npmrc`)] };
  write('checkout/.npmrc', 'registry=https://registry.npmjs.org\n@a:registry=https://listed.test');
  expect(hosts().notices).toEqual([]);
  write('checkout/.npmrc', 'registry=https://a.test');
  expect(hosts()).toEqual(ignored);
  await openTrustStore().allow(readRegistryFile(join(checkout, '.npmrc')) ?? expect.fail());
  expect(hosts()).toEqual({ hosts: ['listed.test', 'a.test'], notices: [] });
  write('checkout/.npmrc', 'registry=https://b.test');
  expect(hosts()).toEqual(ignored);
});
