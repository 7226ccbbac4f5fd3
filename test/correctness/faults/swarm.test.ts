import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { beforeAll, describe, expect, test } from 'vitest';
import type { SwarmFolder } from '#base/state/state-layout.ts';
import { findEndpoint } from '#swarm/data-dir/endpoints.ts';
import { eventually, openProject, ROOT } from '../../support/process/harness.ts';
import { keepBusy, type SteadyWork } from '../../support/process/steady-work.ts';
import { bringUp, expectAcknowledged } from '../../support/process/submissions.ts';
import { coordinatorOf, type Found, nextLife } from '../../support/process/swarm-view.ts';
import { sample } from '../../support/seed.ts';
import { type Fault, type Injection, injectInto, requireStrace } from './strace.ts';

beforeAll(requireStrace);

interface Struck {
  readonly folder: SwarmFolder;
  readonly victim: Found;
  readonly submitters: SteadyWork;
  readonly injection: Injection;
}

/** Three real instances under steady submissions. Injects a fault into the coordinator, and then runs `then`. */
async function strikeCoordinator(fault: Fault, then: (struck: Struck) => Promise<void>): Promise<void> {
  const project = openProject();
  const folder = await bringUp(project);
  const submitters = keepBusy(folder);
  await eventually('the first acknowledgements', () => submitters.acknowledged.length >= 10);
  const victim = await coordinatorOf(folder);
  const injection = await injectInto(victim.pid, fault);
  await then({ folder, victim, submitters, injection });
  await submitters.stop();
  await expectAcknowledged(project, submitters);
}

/** Waits until the other instances accept more submissions. */
async function moreOf({ acknowledged }: SteadyWork): Promise<void> {
  const before = acknowledged.length;
  await eventually('more acknowledgements', () => acknowledged.length >= before + 10);
}

const supervisorLog = (folder: SwarmFolder): string => readFileSync(join(folder.supervisor, 'supervisor.log'), 'utf8');

/** The lines of a node's log that contain `exitCode`. */
const lastWords = (folder: SwarmFolder, { id }: Found): readonly string[] =>
  readFileSync(folder.nodeLog(id), 'utf8')
    .split('\n')
    .filter((line) => line.includes('"exitCode":'));

describe('no acknowledged submission is lost when the disk of the coordinator', () => {
  test.each(
    sample(
      [
        { why: 'fails a sync', fault: 'fdatasync:error=EIO:when=3+', says: 'EIO: i/o error, fdatasync' },
        { why: 'fails a write', fault: 'pwrite64:error=EIO:when=3+', says: 'EIO: i/o error, write' },
        { why: 'becomes read-only', fault: 'pwrite64:error=EROFS', says: 'The file system is read-only' },
      ] as const,
      3,
    ),
  )('$why: it stays down and logs the reason once', async ({ fault, says }) => {
    await strikeCoordinator(fault, async ({ folder, victim, submitters }) => {
      await coordinatorOf(folder, victim);
      await moreOf(submitters);
      await eventually('the report', () =>
        supervisorLog(folder).includes(`instance ${victim.id} will not be restarted`),
      );
      expect(lastWords(folder, victim)).toEqual([expect.stringContaining('"exitCode":74')]);
      expect(lastWords(folder, victim)[0]).toContain(says);
      expect(
        supervisorLog(folder)
          .split('\n')
          .filter((line) => line.includes(`instance ${victim.id} `)),
      ).toEqual([
        expect.stringMatching(
          new RegExp(`will not be restarted: cannot access the data in .*: .*${says.split(',')[0]}`),
        ),
      ]);
    });
  });

  test('has no space for a sync: it restarts by itself once there is some', async () => {
    await strikeCoordinator('fdatasync:error=ENOSPC', async ({ folder, victim, submitters }) => {
      await moreOf(submitters);
      // The watermark is synced after a delay, and only a later write reports that this failed.
      await eventually('its exit', () => lastWords(folder, victim).length > 0);
      // Tasks are submitted faster than they are completed; waiting for all would take too long.
      await submitters.stop();
      await nextLife(folder, victim);
      expect(lastWords(folder, victim)).toEqual([expect.stringContaining('"exitCode":73')]);
      expect(supervisorLog(folder)).toContain('(exit code 73: disk full); restarting it');
    });
  });

  test('has no space for a write: it continues once there is some, without a restart', async () => {
    await strikeCoordinator('pwrite64:error=ENOSPC', async ({ folder, victim, submitters, injection }) => {
      const said = (text: string) => () => readFileSync(folder.nodeLog(victim.id), 'utf8').includes(text);
      await eventually('the shortage', said('"code":"DISK_FULL"'));
      await injection.lift();
      await eventually('the end of it', said('disk space is available again'));
      await moreOf(submitters);
      expect(findEndpoint(folder, victim.id)?.life).toBe(victim.life);
      expect(lastWords(folder, victim)).toEqual([]);
    });
  });

  test.each(sample([1, 2, 5], 3).map((nth) => ({ nth })))(
    'kills its process at sync $nth of a thread',
    async ({ nth }) => {
      await strikeCoordinator(`fdatasync:signal=SIGKILL:when=${nth}`, async ({ folder, victim, submitters }) => {
        await nextLife(folder, victim);
        await moreOf(submitters);
      });
    },
  );

  test('takes half a second for each sync', async () => {
    await strikeCoordinator('fdatasync:delay_enter=500000', async ({ submitters }) => {
      await moreOf(submitters);
    });
  });
});

test('an agent without a supervisor ends with the exit code of an instance when its disk fails', async () => {
  const project = openProject();
  const folder = await bringUp(project, 1);
  const agent = project.start(['agent', join(ROOT, 'agents/raft-manager.md'), '--name', 'joined']);
  await eventually('it to learn', () => /^learner/m.test(agent.stdout()));
  await injectInto(agent.pid, 'fdatasync:error=EIO');
  const submitters = keepBusy(folder);
  expect(await agent.ended).toMatchObject({ exitCode: 74, stderr: expect.stringContaining('[DISK_FAILED]') });
  await submitters.stop();
});
