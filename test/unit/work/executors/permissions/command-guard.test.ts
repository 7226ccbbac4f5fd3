import { execFileSync } from 'node:child_process';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { commandGuard } from '#work/executors/permissions/command-guard.ts';
import type { SandboxPolicy } from '#work/sandbox/policy.ts';
import { agentWith, executionOf } from '../../../../support/executors/execution.ts';
import { ownFolder } from '../../../../support/shell/playground.ts';

const POLICY: SandboxPolicy = { mode: 'auto', unasked: true, writable: [], readOnly: [], unreadable: [], hosts: [] };

/** Whether the guard confines `command`. The stand-in for bubblewrap only says that it was started. */
function isConfined(command: string, sandbox: SandboxPolicy | undefined): boolean {
  const folder = ownFolder();
  writeFileSync(join(folder, 'bwrap'), '#!/bin/sh\necho confined\n', { mode: 0o700 });
  const execution = executionOf({
    agent: agentWith('tools: Bash'),
    worktree: { verify: 'npm run lint && npm test' },
    granted: ["rm ~/'a b'/*"],
    confinement: { mode: 'auto', environment: { PATH: folder, RAFT_MANAGER_NO_SANDBOX: '' }, policyIn: () => POLICY },
    ...(sandbox && { sandbox }),
  });
  const [program, ...args] = commandGuard(execution) ?? expect.unreachable();
  return execFileSync(program, [...args, command, 'true'], { encoding: 'utf8' }) === 'confined\n';
}

test.each([
  { why: 'verify', command: 'npm run lint && npm test', auto: true, off: true },
  { why: 'a part of verify with additions', command: 'CI=1 npm test -- a | tail', auto: true, off: true },
  { why: 'another program', command: 'make check', auto: true, off: false },
  { why: 'a grant', command: "rm ~/'a b'/*", auto: false, off: false },
  { why: 'a grant is no pattern', command: "rm ~/'a b'/c", auto: true, off: false },
  {
    why: 'git writes to the git directory',
    command: `git add . && git commit -m 'a; b' -m "npm test\nc"`,
    auto: false,
    off: false,
  },
  { why: 'the swarm needs its token', command: 'raft-manager status 2>&1', auto: false, off: false },
  { why: 'verify after git', command: 'git status && npm test', auto: true, off: true },
  { why: 'a second line', command: 'git status\nnpm test', auto: true, off: true },
  { why: 'a substitution', command: 'git log "$(npm test)"', auto: true, off: true },
  { why: 'a program whose name starts like git', command: 'gitleaks detect', auto: true, off: false },
])('$why', ({ auto, command, off }) => {
  expect({ auto: isConfined(command, POLICY), off: isConfined(command, undefined) }).toEqual({ auto, off });
});
