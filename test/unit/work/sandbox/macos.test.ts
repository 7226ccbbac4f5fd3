/** What differs on macOS, decided on any platform. */
// Also runs with bash as sh: see .ci/bash-as-sh.
import { execFileSync } from 'node:child_process';
import { chmodSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { strictClientProblem } from '#work/executors/agent-cli/confinement/client-policy.ts';
import { withSandboxCause } from '#work/sandbox/blocked.ts';
import { credentialPaths } from '#work/sandbox/credentials.ts';
import type { SandboxPolicy } from '#work/sandbox/policy.ts';
import { userRegistries } from '#work/sandbox/registries.ts';
import { runtimeConfig } from '#work/sandbox/runtime-config.ts';
import { forSandbox } from '#work/sandbox/variables.ts';
import { writeFiles } from '../../../support/executors/agent-cli/files.ts';
import { ownFolder } from '../../../support/shell/playground.ts';

const POLICY: SandboxPolicy = {
  mode: 'strict',
  unasked: true,
  writable: ['/state/tree', '/cache'],
  readOnly: [],
  unreadable: ['/state', '/cache/token'],
  hosts: [],
};

test('a writable path inside a hidden one is readable', () => {
  expect(runtimeConfig(POLICY, 'darwin').filesystem.allowRead).toEqual(['/state/tree']);
  expect(runtimeConfig(POLICY, 'linux').filesystem.allowRead).toEqual([]);
});

test('only auto opens the service that verifies certificates', () => {
  expect(runtimeConfig({ ...POLICY, mode: 'auto' }, 'darwin').enableWeakerNetworkIsolation).toBe(true);
  expect(runtimeConfig(POLICY, 'darwin').enableWeakerNetworkIsolation).toBe(false);
});

test.each([
  { output: 'touch: /a: Operation not permitted', cause: /writes only to the working tree/ },
  { output: 'tls: failed to verify certificate: x509: OSStatus -26276', cause: /go mod download/ },
])('the sandbox is named as the cause of "$output"', ({ cause, output }) => {
  expect(withSandboxCause('failed', output, 'darwin')).toMatch(cause);
  expect(withSandboxCause('failed', output, 'linux')).toBe('failed');
});

test('strict refuses the clients that need a directory, but not a custom agent', () => {
  expect(strictClientProblem('codex', 'darwin')).toMatch(/codex on macOS.*sandbox: auto/);
  expect(strictClientProblem('exec:agent', 'darwin')).toBeUndefined();
  expect(strictClientProblem('codex', 'linux')).toBeUndefined();
});

test("pnpm's registries are found in Library/Preferences", () => {
  const HOME = ownFolder();
  writeFiles(join(HOME, 'Library/Preferences/pnpm'), {
    rc: 'registry=https://a.test',
    'auth.ini': '@s:registry=https://b.test',
    'config.yaml': 'registry: https://c.test',
  });
  expect(userRegistries({ HOME }, 'darwin')).toEqual(expect.arrayContaining(['a.test', 'b.test', 'c.test']));
});

test.each(['Google/Chrome', 'Firefox'])('the profiles of %s are hidden', (name) => {
  expect(credentialPaths({ HOME: '/me' }, [], 'darwin')).toContain(`/me/Library/Application Support/${name}`);
});

test.each([
  { why: 'no template', args: '', passed: '/my tmp/tmp.XXXXXXXXXX' },
  { why: 'a prefix', args: '-dq -t build', passed: '-d -q /my tmp/build.XXXXXXXXXX' },
  { why: 'a template of its own', args: '-d out.XXXX', passed: '-d out.XXXX' },
  { why: 'a directory of its own', args: '-d -p out', passed: '-d -p out' },
])('mktemp stays in the writable directories with $why', ({ args, passed }) => {
  const system = ownFolder();
  writeFiles(system, { mktemp: '#!/bin/sh\necho "$@"\n' });
  chmodSync(join(system, 'mktemp'), 0o755);
  // The sandbox of a command may be inside that of its client.
  const env = forSandbox(forSandbox({ PATH: system, TMPDIR: '/my tmp/' }, 'darwin'), 'darwin');
  expect(execFileSync('/bin/sh', ['-c', `mktemp ${args}`], { env, encoding: 'utf8' })).toBe(`${passed}\n`);
});
