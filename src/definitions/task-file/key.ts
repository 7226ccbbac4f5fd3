/** The columns of a row in `keys.ts`. */
import type { TaskSpec } from '#domain/commands/command.ts';
import type { WorktreeSpec } from '#domain/task/worktree.ts';
import type { Form, ValueType } from './value-types.ts';

export type Surface =
  // The options of a run: in `runPlan`, on the board, and in `run_start`.
  | ('api' | 'board' | 'mcpRun')
  // The options that planning writes to the file: in `plan` and `planGoal`, and on the board.
  | ('plan' | 'boardPlan')
  // A task from a model: in MCP, and in a planner's answer.
  | ('mcpTask' | 'planner');

export interface Key {
  readonly type: ValueType;
  /** Markdown without links, like `default`, because editors show them too. */
  readonly description: string;
  readonly default?: string;
  readonly required?: true;
  /** A page or section of the manual with details, relative to `docs/`. */
  readonly page?: string;
  /** The name of the value once it is read, if that has another unit. */
  readonly field?: keyof TaskSpec | keyof WorktreeSpec | 'outageLimitMs';
  /**
   * The key requires `workspace: worktree`, and a task stores it in its `WorktreeSpec`. A `check` chooses how work is
   * judged: the log omits `false` and `hold`, and a task cannot loosen it for the tasks that it submits.
   */
  readonly worktree?: 'check' | 'setting';
  /** Its names in other tools, for which a message suggests it. Other spellings, such as `max_turns`, need none. */
  readonly aliases?: readonly string[];
  /** The value may contain ` #`, at which YAML cuts unquoted text. */
  readonly isFreeText?: true;
  /** The key's flag on `task add`; for a key of the top level, also on `run`, `plan` and `task import`. */
  readonly flag?: readonly [syntax: string, help: string];
  readonly negatedFlag?: readonly [syntax: string, help: string];
  /** The others reject it. Tasks from the API and the board may have any key. */
  readonly surfaces?: readonly Surface[];
  /** Where the form differs from that of the type. */
  readonly forms?: { readonly [Name in Surface | 'flag']?: Form };
  /** The description in MCP. Every session has it in its context, so it is a few words at most. */
  readonly hint?: string;
  /** The description in the schema of a planner's answer. The planner is not asked for a key without one. */
  readonly plannerHint?: string;
}

export type Keys = Readonly<Record<string, Key>>;
