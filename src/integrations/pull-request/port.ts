/** The port through which a run opens its pull request. `../forges.ts` selects the adapter. */
import type { IssueTry } from '#domain/item/issue-try.ts';
import type { RunWorktrees } from '#swarm/data-dir/run-folder.ts';
import type { RunPlace } from '#work/git/place.ts';
import type { Work } from './description.ts';

/** The forge, remote and base branch of a pull request, determined when the run starts. */
export type PullRequestPlan = NonNullable<RunWorktrees['pullRequest']> & {
  /** The key `branchPrefix`. Each delivery reads it again, because it is the remedy for a refused push. */
  readonly branchPrefix?: string | undefined;
};

export interface PullRequest {
  readonly url: string;
  /** `found`: it already had the result, and GitLab does not tell whether it is still open. */
  readonly change: 'opened' | 'updated' | 'found';
}

export interface PullRequestWork extends Work {
  readonly place: RunPlace;
  readonly plan: PullRequestPlan;
  /** The tip of the base branch, if it is known. */
  readonly baseTip?: string | undefined;
  /** The pull request that the run has recorded at its previous landing. */
  readonly recordedUrl?: string | undefined;
  /** The tip of the run's branch in the remote, if its pull request is merged, so that the push may overwrite it. */
  readonly replaces?: string | undefined;
  /** False skips the user's pre-push hook. */
  readonly prePush?: boolean | undefined;
  /** The pull request has been followed, so it may have the result and further commits. */
  readonly isFollowed?: boolean;
  /** Aborts that hook and the push. */
  readonly signal?: AbortSignal;
  /** Called before each push, and before the pull request is created. Throws if the result is no longer to be published. */
  readonly confirm?: () => Promise<void>;
  /** Called before the pull request is created, if the repository has a template. Undefined leaves that blank. */
  readonly answerTemplate?: ((question: TemplateQuestion) => Promise<TemplateAnswers | undefined>) | undefined;
}

/** A repository's template for descriptions, and the generated part that will follow it. */
export type TemplateQuestion = Readonly<Record<'report' | 'template', string>>;

/** The texts to insert into a template, and the boxes to tick, by the numbers of its lines, counted from 1. */
export interface TemplateAnswers {
  readonly answers: readonly { readonly line: number; readonly text: string }[];
  readonly ticks: readonly number[];
  /** Whether every commit has a `Signed-off-by` trailer. Git says this, and not the model. */
  readonly isSignedOff?: boolean;
}

export interface Addition extends Pick<PullRequestWork, 'confirm' | 'place' | 'prePush' | 'signal'> {
  readonly remote: string;
  readonly branch: string;
  /** The tip of `branch` in the remote. `commit` contains it, unless the branch has the same changes already. */
  readonly tip: string;
  readonly commit: string;
  /** Replaces the generated part of the description. Default: it stays, below a notice of the later commits. */
  readonly work?: Work | undefined;
  /** Without `work`: the tries that have added to the fixes of its issues. They replace the earlier ones in its record. */
  readonly tries?: readonly IssueTry[] | undefined;
}

/** The pull requests of one repository on its forge. A method that fails throws a SwarmError. */
export interface Opener {
  /**
   * Checks that a pull request against `into`, or else the default branch, can be opened. Changes nothing. An error has
   * `details.whyUnrecognized` if the repository may be on another forge.
   */
  plan(into: string | undefined): Promise<PullRequestPlan>;
  /** The account that would be the author of a pull request, as `USER@HOST`. */
  login(): Promise<string>;
  /** Pushes the result, and opens its pull request or updates the open one. It can be repeated after any failure. */
  open(work: PullRequestWork): Promise<PullRequest>;
  /** Pushes further commits to a pull request that has been followed. */
  add(addition: Addition): Promise<PullRequest>;
}
