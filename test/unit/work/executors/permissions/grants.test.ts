import { describe, expect, test } from 'vitest';
import { grantsOf, unsupportedRestrictionError, unsupportedRuleError } from '#work/executors/permissions/grants.ts';
import { Permissions } from '#work/executors/permissions/tool-access.ts';
import { agentWith } from '../../../../support/executors/execution.ts';

const worktree = { verify: 'npm test' };
const CHECK = ['npm test', 'npm test *'];

describe('what an agent may do in another client', () => {
  test.each([
    { why: 'the settings decide', lines: [], is: { edits: 'settings', commands: 'settings', web: 'settings' } },
    { why: 'a worktree is its own', lines: [], worktree, is: { edits: 'allowed', commands: CHECK, web: 'denied' } },
    {
      why: 'its file restricts it in a worktree, too',
      lines: ['tools: Read, WebFetch'],
      worktree,
      is: { edits: 'denied', commands: [], web: 'allowed' },
    },
    {
      why: 'single commands',
      lines: ['tools: Edit, Bash(git:*, make), Bash(ls *)'],
      worktree,
      is: { edits: 'allowed', commands: ['git *', 'make', 'ls *', ...CHECK], web: 'denied' },
    },
    { why: 'an unclosed rule allows nothing', lines: ['tools: Bash(git *'], worktree, is: { commands: [] } },
    { why: 'an unclosed rule denies the whole tool', lines: ['disallowedTools: Bash(rm *'], is: { commands: [] } },
    { why: 'every command', lines: ['tools: Bash'], is: { edits: 'denied', commands: 'all', web: 'denied' } },
    {
      why: 'denied wins',
      lines: ['tools: Bash, Edit, Write', 'disallowedTools: Bash, Edit, MultiEdit, Write'],
      is: { edits: 'denied', commands: [], web: 'denied' },
    },
    { why: 'Write and Edit denied', lines: ['disallowedTools: Write, Edit'], worktree, is: { edits: 'denied' } },
    { why: 'Write denied, which is the same tool', lines: ['disallowedTools: Write'], is: { edits: 'denied' } },
    { why: 'only notebooks denied', lines: ['disallowedTools: NotebookEdit'], worktree, is: { edits: 'allowed' } },
    { why: 'a star denies the whole tool', lines: ['disallowedTools: Bash(*)'], is: { commands: [] } },
    {
      why: 'plan mode',
      lines: ['tools: Edit, Bash', 'permissionMode: plan'],
      worktree,
      is: { edits: 'denied', commands: [] },
    },
    { why: 'a mode that asks', lines: ['permissionMode: default'], worktree, is: { edits: 'settings' } },
    { why: 'unlisted tools', lines: ['tools: Read, Task'], is: { withheld: ['grep', 'glob', 'search', 'skills'] } },
    { why: 'denied tools', lines: ['disallowedTools: WebSearch, Agent'], is: { withheld: ['search', 'subagents'] } },
  ] as const)('$why', ({ lines, is, ...place }) => {
    expect(grantsOf({ agent: agentWith(...lines), ...place })).toMatchObject(is);
  });

  test.each([
    { lines: ['tools: Read, Edit(docs/**)'], rule: 'Edit(docs/**)' },
    { lines: ['tools: Read, Edit', 'disallowedTools: Bash(rm *)'], rule: 'Bash(rm *)' },
    { lines: ['tools: Bash', 'disallowedTools: Bash(git push:*)'], rule: 'Bash(git push:*)' },
    { lines: ['tools: Read(src/**)'], rule: 'Read(src/**)' },
    { lines: ['tools: WebFetch(domain:example.com)'], rule: 'WebFetch(domain:example.com)' },
    { lines: ['disallowedTools: Web*'], rule: 'Web*' },
    { lines: ['tools: Edit, Write(package.json), Bash(make)'], rule: undefined },
  ])('a rule that it could not keep is named: $rule', ({ lines, rule }) => {
    const validationError = unsupportedRuleError({ agent: agentWith(...lines) }, 'Codex') ?? 'none';
    expect(validationError).toContain(rule === undefined ? 'none' : `"${rule}", which Codex cannot enforce`);
  });
});

test.each([
  { lines: ['disallowedTools: Write'], told: '"Write" in disallowedTools, which my-agent cannot enforce' },
  { lines: ['permissionMode: plan'], told: 'the permission mode "plan"' },
  { lines: ['permissionMode: Plan'], told: 'an unknown permissionMode "Plan"' },
  { lines: ['tools: Read, Grep'], told: 'a tool list without Edit, Write or unrestricted Bash' },
  { lines: ['tools: Read, Edit'], told: 'none' },
  { lines: [], told: 'none' },
])('a program with unknown tools is not started with a restriction: $lines', ({ lines, told }) => {
  expect(unsupportedRestrictionError({ agent: agentWith(...lines) }, 'my-agent') ?? 'none').toContain(told);
});

test('an unclosed deny rule denies the whole tool in our own tools too', () => {
  expect(new Permissions({ allowed: ['Bash'], denied: ['Bash(rm *'] }).grantOf('Bash')).toEqual({ kind: 'none' });
});
