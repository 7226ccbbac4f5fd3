import { once } from 'node:events';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { PATH } from '../../../support/shell/playground.ts';
import { read, TestRepository, write } from '../../../support/worktree/repository.ts';
import { WorktreeSwarm } from './worktree-swarm.ts';

test('a task that fails under a reused setup has a fresh one in its next attempt', async () => {
  const swarm = new WorktreeSwarm({
    files: { '.gitignore': 'out', listed: '', unlisted: 'old' },
    setup: 'mkdir -p out && cp unlisted out',
    setupInputs: ['listed'],
  });
  // This swarm has no timer that would end the back-off.
  swarm.beforeCommand = ({ kind }) => {
    if (kind === 'fail') queueMicrotask(() => void swarm.execute({ kind: 'retry', taskId: 'b' }));
  };
  const seen: string[] = [];
  const { b } = await swarm.work(
    {
      a({ cwd }) {
        write(cwd, { unlisted: 'new' });
        return 'done';
      },
      b({ cwd }) {
        seen.push(read(cwd, 'out/unlisted'));
        if (seen.length === 1) return { outcome: 'failed', reason: 'outdated', output: '' };
        write(cwd, { b: '' });
        return 'done';
      },
    },
    { b: { dependsOn: ['a'] } },
  );
  expect(seen).toEqual(['old', 'new']);
  expect(b).toMatchObject({ merged: true });
});

test('a task that was only interrupted keeps its reused setup', async () => {
  const swarm = new WorktreeSwarm({
    agents: 2,
    files: { '.gitignore': 'out', listed: '' },
    setup: 'printf x >>~/installs; mkdir -p out && touch out/a',
    setupInputs: ['listed'],
  });
  const { b } = await swarm.work(
    {
      a({ cwd }) {
        write(cwd, { a: '' });
        return 'done';
      },
      async b({ cwd, signal }) {
        const { attempts, phase } = swarm.log.machine.tasks.get('b');
        if (attempts === 1) await Promise.race([once(signal, 'abort'), swarm.stop(phase.lease.holder)]);
        else write(cwd, { b: '' });
        return attempts === 1 ? { outcome: 'cancelled', output: '' } : 'done';
      },
    },
    { b: { dependsOn: ['a'] } },
  );
  expect([b, read(swarm.repository.folder, 'installs')]).toMatchObject([{ attempts: 2, merged: true }, 'x']);
});

test('an agent whose unfinished work makes setup fail is told so in its next attempt', async () => {
  const swarm = new WorktreeSwarm({ files: { schema: '' }, setup: '! grep half schema' });
  swarm.beforeCommand = ({ kind }) => {
    if (kind === 'fail') queueMicrotask(() => void swarm.execute({ kind: 'retry', taskId: 'a' }));
  };
  const messages: (string | undefined)[] = [];
  const { a } = await swarm.work({
    a({ cwd, followUp }) {
      const isFirst = messages.push(followUp) === 1;
      write(cwd, { schema: isFirst ? 'half' : 'whole' });
      swarm.repository.in(cwd, 'add', 'schema');
      return isFirst ? { outcome: 'failed', reason: 'crashed', output: '' } : 'done';
    },
  });
  expect([a?.merged, messages[1]]).toEqual([true, expect.stringMatching(/Setup failed.*half/s)]);
});

test('the queue reuses a setup whose inputs its command tells', async () => {
  const { folder: bin } = new TestRepository();
  const install = '#!/bin/sh\necho >> ~/installs; mkdir node_modules; touch node_modules/a';
  writeFileSync(join(bin, 'npm'), install, { mode: 0o755 });
  const swarm = new WorktreeSwarm({
    files: { '.gitignore': 'node_modules', 'package.json': '{}', 'package-lock.json': '{}' },
    setup: 'npm ci',
    verify: 'true',
    environment: { PATH: `${bin}:${PATH}` },
  });
  const { a } = await swarm.work({
    a({ cwd }) {
      write(cwd, { a: '' });
      return 'done';
    },
  });
  expect([a?.merged, read(swarm.repository.folder, 'installs')]).toEqual([true, '\n']);
  expect(a?.evidence?.verification).toHaveProperty('setupReused', true);
});
