/** The step of a landing that others can see on a forge. */

import { SwarmError } from '#base/errors/errors.ts';
import { waitOutOutage } from '#base/time/outage-wait.ts';
import { openerFor } from '#integrations/forges.ts';
import type { Opener, PullRequest, TemplateAnswers } from '#integrations/pull-request/port.ts';
import { isUnanswered } from '#swarm/client/lost-quorum.ts';
import type { Blocker, Delivery } from '#views/landing-outcome.ts';
import { outgoingFilter } from '../read/outgoing-filter.ts';
import { hostWaitOptions } from '../record/host-wait.ts';
import { proposalRefusal } from './landing-rule.ts';
import { errorRefusal, failedAt, type StepOptions } from './landing-steps.ts';

/** Calls `push`, again after an outage. `confirm` throws if this process may no longer publish the result. */
export async function publish(
  options: StepOptions,
  push: (opener: Pick<Opener, 'add' | 'open'>, confirm: () => Promise<void>) => Promise<PullRequest>,
): Promise<Delivery> {
  const { by, context, onEvent, run, signal, store, worktrees } = options;
  let refusal: Blocker | undefined;
  const confirm = async (): Promise<void> => {
    refusal = proposalRefusal(by.kind, run.fence, await store.run());
    if (refusal !== undefined) throw new SwarmError('STALE_FENCE', `this process no longer hosts run ${run.id}`);
  };
  const openFilter = outgoingFilter(context, store, worktrees.repository);
  const forge = await openerFor(worktrees, {
    openFilter,
    onRetry: (text) => onEvent({ type: 'warning', text }),
    signal,
  });
  // A repetition after an outage does not pay for the answers again.
  let answers: Promise<TemplateAnswers | undefined> | undefined;
  const open: Opener['open'] = (work) =>
    forge.open({
      ...work,
      answerTemplate(question) {
        answers ??= import('./template-answers.ts').then(({ answerTemplate }) =>
          answerTemplate(options, work, question),
        );
        return answers;
      },
    });
  const opener = { ...forge, open };
  try {
    const { change, url } = await waitOutOutage(() => push(opener, confirm), hostWaitOptions(options));
    return { kind: 'proposed', change, url };
  } catch (error) {
    // A host that cannot reach the log leaves the run unfinished, so that its successor opens the pull request.
    if (isUnanswered(error) || !(error instanceof SwarmError)) throw error;
    return failedAt(
      'push',
      refusal ?? (signal.aborted ? { kind: 'interrupted', reason: error.message } : errorRefusal(error)),
      options,
    );
  }
}
