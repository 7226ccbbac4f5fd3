import { chmodSync, symlinkSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test, vi } from 'vitest';
import { toolVariables } from '#base/shell/tool-variables.ts';
import { GitWorkspace } from '#work/merge-queue/git-workspace.ts';
import { taskEnvironment } from '#work/worktree/steps/task-environment.ts';
import { openTask, pathWith } from '../../../../support/worktree/isolation.ts';
import { startedRun, write } from '../../../../support/worktree/repository.ts';

const valuesOf = (names: string) => Object.fromEntries(names.split(' ').map((name) => [name, 'x']));

test('a task gets what locates tools, and no token, installation target or test filter', () => {
  const passed = valuesOf(
    'https_proxy NODE_EXTRA_CA_CERTS JAVA_HOME RUSTUP_HOME GOPROXY PIP_INDEX_URL npm_config_registry',
  );
  const withheld = valuesOf(
    'CARGO_REGISTRIES_A_TOKEN MISE_GITHUB_TOKEN npm_config__auth VIRTUAL_ENV PIP_TARGET GOFLAGS',
  );
  const MAVEN_OPTS = '-DskipTests -Dhttps.proxyHost=p -Dhttps.proxyPassword=x -Djavax.net.ssl.trustStore="/a b"';
  expect(taskEnvironment({ env: {} }, { ...passed, ...withheld, MAVEN_OPTS, PATH: '/bin' }, undefined)).toEqual({
    ...passed,
    MAVEN_OPTS: '-Dhttps.proxyHost=p -Djavax.net.ssl.trustStore="/a b"',
    PATH: '/bin',
  });
});

test("of a trust store's passwords, only Java's public default is passed", () => {
  const kept = { MAVEN_OPTS: '-Djavax.net.ssl.trustStorePassword=changeit' };
  expect(toolVariables({ ...kept, JAVA_OPTS: `${kept.MAVEN_OPTS}2` })).toEqual(kept);
});

test("the settings that npx exports are not the user's", () => {
  const kept = valuesOf('NPM_CONFIG_CAFILE');
  expect(toolVariables({ ...kept, ...valuesOf('npm_execpath npm_config_registry') })).toEqual(kept);
});

test("nothing that points into the user's checkout or virtual environment reaches a worktree unasked", async () => {
  const repository = await startedRun({ 'a.txt': 'a\n' });
  const { folder, top } = repository;
  symlinkSync(top, join(folder, 'link'));
  const kept = { JAVA_HOME: `${top}-jdk`, SSL_CERT_FILE: `${top}/ca.pem` };
  const user = {
    ...kept,
    GOPATH: `/go:${top}`,
    GEM_HOME: `${folder}/link/gems`,
    GOPROXY: `file://${top}/modules,direct`,
    VIRTUAL_ENV: `${folder}/venv`,
    PKG_CONFIG_PATH: `${folder}/venv/lib`,
  };
  const { worktree } = await openTask(repository);
  expect(toolVariables(taskEnvironment({ env: {}, envFrom: ['SSL_CERT_FILE'] }, user, worktree))).toEqual(kept);
});

test('mise trusts the copies of exactly those files that the user has trusted', async () => {
  const repository = await startedRun(valuesOf('mise.toml untrusted/mise.toml web/.config/mise/config.toml'));
  const bin = join(repository.folder, 'bin');
  write(bin, {
    mise: '#!/bin/sh\ncase $PWD in */untrusted) echo "$PWD: untrusted" ;; *) echo "$PWD: trusted" ;; esac\n',
  });
  chmodSync(join(bin, 'mise'), 0o755);
  vi.stubEnv('PATH', pathWith(bin).PATH);
  const { path, worktree } = await openTask(repository);
  expect(taskEnvironment({ env: {} }, { MISE_TRUSTED_CONFIG_PATHS: '/mine' }, worktree)).toMatchObject({
    MISE_TRUSTED_CONFIG_PATHS: `/mine:${path}/mise.toml:${path}/web/.config/mise/config.toml`,
  });
});

test('a failing base names the withheld variables that its output mentions', async () => {
  const repository = await startedRun({ 'a.txt': 'a\n' });
  const { folder, place } = repository;
  const environment = { ...pathWith(), ...valuesOf('DATABASE_URL DATABASE JAVA_HOME ANTHROPIC_API_KEY') };
  const options = { environment, place: async () => place, swarmRoot: folder, variables: () => ({}), verifyJobs: 1 };
  const parent = repository.git('rev-parse', 'HEAD');
  const verify = String.raw`printf '\033[1mDATABASE_URL JAVA_HOME ANTHROPIC_API_KEY UNSET'; false`;
  const task = { taskId: 't', attempts: 1, env: {}, worktree: { run: place.run, base: parent, verify } };
  const { signal } = new AbortController();
  const candidate = await new GitWorkspace(options).stack({ parent, batch: { task, requests: [] }, signal });
  const outcome = await candidate.verify({ onOutput: () => undefined, signal }).finally(() => candidate.release());
  expect(outcome).toMatchObject({ failure: { reason: expect.stringContaining('"envFrom: [DATABASE_URL]"') } });
});
