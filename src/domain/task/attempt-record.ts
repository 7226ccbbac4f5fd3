/** What the log keeps of the attempts at a task. */

import type { HookRecord } from '../commands/command.ts';
import type { FailureCause } from './cause.ts';
import type { Ungrantable } from './denial.ts';
import type { AgentResult } from './evidence.ts';
import type { Usage } from './usage.ts';
import type { WorktreeResult } from './worktree.ts';

/** How the latest lease ended. Also used to answer a worker's repeated command. */
export interface Attempt {
  readonly fence: number;
  /** An instance or a claimant. */
  readonly agent: string;
  readonly machine?: string;
  readonly outcome: 'completed' | 'failed' | 'released' | 'lost' | 'cancelled' | 'over-budget';
  readonly startedAt: number | undefined;
  readonly endedAt: number;
  readonly exitCode: number | undefined;
  readonly output: string;
  readonly hooks: readonly HookRecord[];
  /** Machine-readable outcome. */
  readonly code?: string;
  readonly cause?: FailureCause | null;
  readonly work?: WorktreeResult;
  readonly result?: AgentResult;
  /** The commands that its agent was not permitted to run. */
  readonly denied?: readonly string[];
  readonly ungrantable?: readonly Ungrantable[];
}

/** What the log keeps of an attempt after the next one has begun. */
export interface EarlierAttempt
  extends Pick<Attempt, 'fence' | 'agent' | 'machine' | 'outcome' | 'startedAt' | 'endedAt' | 'code'> {
  readonly usage?: Usage;
}
