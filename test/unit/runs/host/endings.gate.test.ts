/**
 * Every way in which the host of a run ends, for each role. In `steps`, a bare word is a command that the host sends to the
 * log, `<word>` is an event for the user, and `[word]` is what the host does with its client or its workers.
 */
import { expect, test } from 'vitest';
import { SwarmError } from '#base/errors/errors.ts';
import { outageReason } from '#base/errors/reasons.ts';
import { ASKS } from '../../../support/runs/hosted-project.ts';
import { until } from '../../../support/swarm/instances.ts';
import { HostedStory, type Role } from './hosted-story.ts';

interface Row {
  readonly why: string;
  script?(story: HostedStory): void;
  readonly endings: readonly ({ readonly roles: readonly Role[] } & Awaited<ReturnType<HostedStory['play']>>)[];
}

const START = '<launched> start-run submit <started>';
const TAKE_OVER = '<launched> take-run <started>';
const SHUT_DOWN = '<stopping> [disconnect] [stop]';

const NO_QUORUM = new SwarmError('NO_QUORUM', 'no quorum');
const REFUSED = new SwarmError('LIMIT_EXCEEDED', 'refused');

/** Ends the grace period at once, by releasing the running task when the host pauses the run. */
function releaseOnPause(story: HostedStory): void {
  story.before('pause', async () => {
    await story.log.execute({ kind: 'pause', reason: 'early' });
    await story.log.execute({ kind: 'release', ...(await story.attempt()), reason: 'interrupted' });
  });
}

const ROWS: readonly Row[] = [
  {
    why: 'all tasks are done',
    endings: [
      {
        roles: ['local', 'shared'],
        steps: `${START} close-run close-run <stopping> [drain] land-run finish-run ${SHUT_DOWN} <stopped>`,
        outcome: 'finished; a completed, b completed; into main',
        left: 'finished',
      },
      {
        roles: ['stand-in'],
        steps: `${TAKE_OVER} close-run close-run <stopping> [drain] land-run finish-run ${SHUT_DOWN} <stopped>`,
        outcome: 'finished; a completed, b completed; into null',
        left: 'finished',
      },
    ],
  },
  {
    why: 'a task needs review',
    script: ({ project }) => void project.work.set('a', ASKS),
    endings: [
      {
        roles: ['local', 'shared'],
        steps: `${START} close-run close-run stop-run <stopping> [drain] ${SHUT_DOWN} <stopped>`,
        outcome: 'needs-review; a parked, b open; into null',
        left: 'needs-review',
      },
      {
        roles: ['stand-in'],
        steps: `${TAKE_OVER} close-run close-run stop-run <stopping> [drain] ${SHUT_DOWN} <stopped>`,
        outcome: 'needs-review; a parked, b open; into null',
        left: 'needs-review',
      },
    ],
  },
  {
    why: 'a user cancels the run',
    script: (story) =>
      story.whileWorking(async () =>
        story.log.execute({ kind: 'cancel-run', runId: (await story.held()).runId, reason: 'no' }),
      ),
    endings: [
      {
        roles: ['local', 'shared'],
        steps: `${START} close-run stop-run <stopping> [drain] ${SHUT_DOWN} <stopped>`,
        outcome: 'cancelled; a cancelled, b cancelled; into null',
        left: 'cancelled',
      },
      {
        roles: ['stand-in'],
        steps: `${TAKE_OVER} close-run stop-run <stopping> [drain] ${SHUT_DOWN} <stopped>`,
        outcome: 'cancelled; a cancelled, b cancelled; into null',
        left: 'cancelled',
      },
    ],
  },
  {
    why: 'a user stops the run through the log',
    script: (story) => story.whileWorking(async () => story.log.execute({ kind: 'stop-run', ...(await story.held()) })),
    endings: [
      {
        roles: ['shared'],
        steps: `${START} close-run stop-run <stopping> [drain] ${SHUT_DOWN} <stopped>`,
        outcome: 'interrupted; a open, b open; into null',
        left: 'interrupted',
      },
      {
        roles: ['stand-in'],
        steps: `${TAKE_OVER} close-run stop-run <stopping> [drain] ${SHUT_DOWN} <stopped>`,
        outcome: 'interrupted; a open, b open; into null',
        left: 'interrupted',
      },
    ],
  },
  {
    why: 'a task finishes in the grace period of an interrupt',
    script: (story) =>
      story.whileWorking((finish) => {
        story.before('pause', async () => {
          await story.log.execute({ kind: 'pause', reason: 'early' });
          finish();
          await until(async () => (await story.log.query({ kind: 'task', id: 'a' }))?.state === 'completed');
        });
        story.interrupt.abort();
      }),
    endings: [
      {
        roles: ['local', 'shared'],
        steps: `${START} <draining> pause close-run stop-run <stopping> [drain] ${SHUT_DOWN} <stopped>`,
        outcome: 'interrupted; a completed, b open; into null',
        left: 'interrupted',
      },
    ],
  },
  {
    why: 'an interrupt comes while it lands on a target that has moved',
    script: (story) =>
      story.before('[drain]', () => {
        story.repository.commit({ 'user.txt': '' });
        story.interrupt.abort();
      }),
    endings: [
      {
        roles: ['local', 'shared'],
        steps: `${START} close-run close-run <stopping> [drain] land-run finish-run ${SHUT_DOWN} <stopped>`,
        outcome: 'finished; a completed, b completed; into main',
        left: 'finished',
      },
    ],
  },
  {
    why: 'the workers are halted after an interrupt',
    script: (story) =>
      story.whileWorking(() => {
        story.before('stop-run', () => story.halted());
        releaseOnPause(story);
        story.interrupt.abort();
      }),
    endings: [
      {
        roles: ['local'],
        steps: `${START} <draining> pause close-run stop-run [halt] <halted> <stopping> [drain] ${SHUT_DOWN} <stopped>`,
        outcome: 'interrupted; a open, b open; into null',
        left: 'interrupted',
      },
    ],
  },
  {
    why: 'an outage reaches its limit',
    script: (story) =>
      story.limitOutages().whileWorking(async () => {
        releaseOnPause(story);
        const waitsFor = outageReason({ cause: 'network', detail: 'no route' });
        await story.log.execute({ kind: 'report-phase', ...(await story.attempt()), phase: 'working', waitsFor });
      }),
    endings: [
      {
        roles: ['local', 'shared'],
        steps: `${START} <warning> <draining> pause report-run close-run stop-run <stopping> [drain] ${SHUT_DOWN} <stopped>`,
        outcome:
          'interrupted (reached the outage limit of 1 ms while waiting out an outage (network): no route); a open, b open; into null',
        left: 'interrupted',
      },
      {
        roles: ['stand-in'],
        steps: `${TAKE_OVER} <warning> <draining> pause report-run close-run stop-run <stopping> [drain] ${SHUT_DOWN} <stopped>`,
        outcome:
          'interrupted (reached the outage limit of 1 ms while waiting out an outage (network): no route); a open, b open; into null',
        left: 'interrupted',
      },
    ],
  },
  {
    why: 'the checkout is gone',
    script: (story) =>
      story.whileWorking(async () => {
        releaseOnPause(story);
        story.repository.git('worktree', 'remove', '--force', story.checkout);
        await story.log.execute({ kind: 'note', ...(await story.attempt()), text: 'any event' });
      }),
    endings: [
      {
        roles: ['local'],
        steps: `${START} <warning> <draining> pause report-run close-run stop-run <stopping> [drain] report-run stop-run ${SHUT_DOWN} <stopped>`,
        outcome:
          'throws BAD_INPUT: CHECKOUT no longer exists; resume in any checkout of the repository; progress is saved, resume with "raft-manager run --resume" or "raft-manager runs resume RUN"',
        left: 'interrupted',
      },
    ],
  },
  {
    why: 'a login has expired',
    script: (story) =>
      story.whileWorking(async () => {
        const hold = { code: 'LOGIN', until: Date.now() + 3_600_000, reason: 'log in with "claude login"' } as const;
        await story.log.execute({ kind: 'release', ...(await story.attempt()), hold, reason: hold.reason });
      }),
    endings: [
      {
        roles: ['local'],
        steps: `${START} close-run stop-run <stopping> [drain] ${SHUT_DOWN} <stopped>`,
        outcome: 'interrupted; a open, b open; into null',
        left: 'interrupted',
      },
    ],
  },
  {
    why: 'the workers cannot be restarted',
    script: (story) => story.whileWorking(() => story.loseWorkers()),
    endings: [
      {
        roles: ['local'],
        steps: `${START} stop-run ${SHUT_DOWN} <stopped>`,
        outcome:
          'throws NO_QUORUM: none of the workers could be restarted; progress is saved, resume with "raft-manager run --resume" or "raft-manager runs resume RUN"',
        left: 'interrupted',
      },
      {
        roles: ['shared'],
        steps: `${START} ${SHUT_DOWN} <stopped>`,
        outcome:
          'throws NO_QUORUM: none of the workers could be restarted; progress is saved, resume with "raft-manager run --resume" or "raft-manager runs resume RUN"',
        left: 'running',
      },
    ],
  },
  {
    why: 'the log has no quorum for a while',
    script: (story) => story.fail('close-run', NO_QUORUM),
    endings: [
      {
        roles: ['local'],
        steps: `${START} close-run stop-run ${SHUT_DOWN} <stopped>`,
        outcome:
          'throws NO_QUORUM: no quorum; progress is saved, resume with "raft-manager run --resume" or "raft-manager runs resume RUN"',
        left: 'interrupted',
      },
      {
        roles: ['shared'],
        steps: `${START} close-run ${SHUT_DOWN} [disconnect] [stop] <warning> ${TAKE_OVER} close-run close-run <stopping> [drain] land-run finish-run ${SHUT_DOWN} <stopped>`,
        outcome: 'finished; a completed, b completed; into main',
        left: 'finished',
      },
      {
        roles: ['stand-in'],
        steps: `${TAKE_OVER} close-run ${SHUT_DOWN} <stopped>`,
        outcome:
          'throws NO_QUORUM: no quorum; progress is saved, resume with "raft-manager run --resume" or "raft-manager runs resume RUN"',
        left: 'running',
      },
    ],
  },
  {
    why: 'the host is cut off, and interrupted before it reaches the log again',
    script: (story) => {
      story.fail('finish-run', NO_QUORUM);
      story.before('[stop]', () => story.interrupt.abort());
    },
    endings: [
      {
        roles: ['shared'],
        steps: `${START} close-run close-run <stopping> [drain] land-run finish-run ${SHUT_DOWN} <stopped>`,
        outcome:
          'throws NO_QUORUM: no quorum; progress is saved, resume with "raft-manager run --resume" or "raft-manager runs resume RUN"',
        left: 'running',
      },
    ],
  },
  {
    why: 'the host is cut off, and a stand-in finishes the run',
    script: (story) => {
      story.fail('close-run', NO_QUORUM);
      story.before('[stop]', async () => {
        const held = await story.standIn();
        for (const kind of ['close-run', 'finish-run'] as const) await story.log.execute({ kind, ...held });
      });
    },
    endings: [
      {
        roles: ['shared'],
        steps: `${START} close-run ${SHUT_DOWN} [disconnect] [stop] <started> land-run [disconnect] [stop] <stopped>`,
        outcome: 'finished; a completed, b completed; into main',
        left: 'finished',
      },
    ],
  },
  {
    why: 'a stand-in replaces the host',
    script: (story) => story.whileWorking(() => story.standIn()),
    endings: [
      {
        roles: ['shared'],
        steps: `${START} ${SHUT_DOWN} [disconnect] [stop] <warning> ${TAKE_OVER} close-run close-run <stopping> [drain] land-run finish-run ${SHUT_DOWN} <stopped>`,
        outcome: 'finished; a completed, b completed; into main',
        left: 'finished',
      },
      {
        roles: ['stand-in'],
        steps: `${TAKE_OVER} ${SHUT_DOWN} <stopped>`,
        outcome:
          'throws ALREADY_RUNNING: run RUN was resumed on another machine, which lands it; see "raft-manager runs show RUN"',
        left: 'running',
      },
    ],
  },
  {
    why: 'a user resumes the run on another machine',
    script: (story) => story.whileWorking(() => story.startElsewhere()),
    endings: [
      {
        roles: ['shared'],
        steps: `${START} ${SHUT_DOWN} [disconnect] [stop] <stopped>`,
        outcome:
          'throws ALREADY_RUNNING: run RUN was resumed on another machine, which lands it; see "raft-manager runs show RUN"',
        left: 'running',
      },
      {
        roles: ['stand-in'],
        steps: `${TAKE_OVER} ${SHUT_DOWN} <stopped>`,
        outcome:
          'throws ALREADY_RUNNING: run RUN was resumed on another machine, which lands it; see "raft-manager runs show RUN"',
        left: 'running',
      },
    ],
  },
  {
    why: 'a user resumes the run on another machine while it lands',
    script: (story) =>
      story.before('[drain]', async () => {
        await story.startElsewhere();
      }),
    endings: [
      {
        roles: ['shared'],
        steps: `${START} close-run close-run <stopping> [drain] land-run ${SHUT_DOWN} [disconnect] [stop] <stopped>`,
        outcome:
          'throws ALREADY_RUNNING: run RUN was resumed on another machine, which lands it; see "raft-manager runs show RUN"',
        left: 'running',
      },
    ],
  },
  {
    why: 'its machine shuts down',
    script: (story) => story.whileWorking(() => story.interrupt.abort()),
    endings: [
      {
        roles: ['stand-in'],
        steps: `${TAKE_OVER} ${SHUT_DOWN} <stopped>`,
        outcome: 'throws STOPPED: this machine no longer hosts run RUN',
        left: 'running',
      },
    ],
  },
  {
    why: 'another member takes the run first',
    script: (story) =>
      story.before('take-run', async () => story.log.execute({ kind: 'renew-run', ...(await story.held()) })),
    endings: [
      {
        roles: ['stand-in'],
        steps: `<launched> take-run ${SHUT_DOWN} <stopped>`,
        outcome: 'throws STALE_FENCE: cannot take over run RUN: it is paused, or its host has responded',
        left: 'running',
      },
    ],
  },
  {
    why: 'the log refuses the start',
    script: (story) => story.fail('start-run', REFUSED),
    endings: [
      {
        roles: ['local', 'shared'],
        steps: `<launched> start-run ${SHUT_DOWN} <stopped>`,
        outcome: 'throws LIMIT_EXCEEDED: refused',
        left: 'a directory',
      },
    ],
  },
  {
    why: 'the log refuses the tasks',
    script: (story) => story.fail('submit', REFUSED),
    endings: [
      {
        roles: ['local', 'shared'],
        steps: `<launched> start-run submit stop-run ${SHUT_DOWN} <stopped>`,
        outcome: 'throws LIMIT_EXCEEDED: refused',
        left: 'interrupted',
      },
    ],
  },
  {
    why: 'the log refuses the end',
    script: (story) => story.fail('finish-run', REFUSED),
    endings: [
      {
        roles: ['local', 'shared'],
        steps: `${START} close-run close-run <stopping> [drain] land-run finish-run stop-run ${SHUT_DOWN} <stopped>`,
        outcome: 'throws LIMIT_EXCEEDED: refused',
        left: 'interrupted',
      },
      {
        roles: ['stand-in'],
        steps: `${TAKE_OVER} close-run close-run <stopping> [drain] land-run finish-run ${SHUT_DOWN} <stopped>`,
        outcome: 'throws LIMIT_EXCEEDED: refused',
        left: 'running',
      },
    ],
  },
];

const CASES = ROWS.flatMap(({ endings, ...row }) =>
  endings.flatMap(({ roles, ...ending }) =>
    roles.map((role) => [`${role}: ${row.why}`, { ...row, ending, role }] as const),
  ),
);

test.each(CASES)('%s', async (_title, { ending, role, script }) => {
  const story = await HostedStory.open(role);
  script?.(story);
  const played = await story.play();
  // The summary of CI has the message of a failure, but not its diff.
  expect(played, JSON.stringify({ ...played, warnings: story.project.warnings })).toEqual(ending);
});
