/** Lets a reviewer, tester or planner continue an interrupted call on the same machine. */

import { randomBytes } from 'node:crypto';
import { join } from 'node:path';
import * as z from 'zod';
import { ifSwarmError, isSystemError, SwarmError } from '#base/errors/errors.ts';
import { sha256Of } from '#base/shell/digest.ts';
import { usageSchema } from '../../executors/agent-cli/saved-session.ts';
import type { Execution, ExecutionResult } from '../../executors/port.ts';
import { isInterruption } from '../../executors/results/failures.ts';
import type { Worktree } from '../../git/place.ts';
import { readSettings } from '../../sandbox/paths.ts';
import { findLocalInstructions } from '../../worktree/checkout/local-instructions.ts';
import { changeRecord, readRecord, readStored, writeStored } from '../../worktree/record/record.ts';
import type { ConsultedAgent } from './consultation.ts';

const progressSchema = z.object({
  /** How far a reviewer has read the diff; see `DiffReading.marks`. */
  marks: z.string().optional(),
  /** How the commands of a tester have ended. */
  commands: z.array(z.string()).readonly().optional(),
  /** The fields of `RoleCheckout` that describe its files before the call. */
  baseline: z.object({ digest: z.string(), restored: z.array(z.string()).readonly() }).optional(),
  /** What earlier processes have recorded as spent in a conversation that has no task. */
  spent: usageSchema.optional(),
});

/** What a role must remember of a call besides its conversation. */
type CallProgress = z.infer<typeof progressSchema>;

const storedSchema = z.object({
  /** The hash of all that must be the same for the call to continue. */
  key: z.string(),
  id: z.string().regex(/^[0-9a-f]+$/),
  conversation: z.object({ turn: z.number(), state: z.base64() }),
  progress: progressSchema,
});

type StoredCall = z.infer<typeof storedSchema>;

interface CallIdentity {
  /** Whose call it is; see `WorktreeRecord.keptFor`. */
  readonly owner: string;
  readonly agent: ConsultedAgent;
  /** The commit, criteria and instructions of the call, as JSON values. */
  readonly subject: readonly unknown[];
}

/** Returns a random id, which identifies a call in the log or in its verdict marker. */
export function newCallId(): string {
  return randomBytes(6).toString('hex');
}

/**
 * The checkpoint of a call in a disposable checkout. It is stored with the checkout instead of the task, because it is
 * valid only with these files, and because the task's own checkpoint may be that of its coder.
 */
export class ResumableCall {
  /** The id in the verdict marker, which a continued call keeps. */
  readonly id: string;
  /** The progress of the interrupted call that this one continues. Undefined for a new call, and after the next turn. */
  inherited: CallProgress | undefined;
  /** Whether a later call could continue this one. */
  isKept: boolean;
  readonly #place: Readonly<Record<'key' | 'owner' | 'record', string>>;
  #conversation: StoredCall['conversation'] | undefined;
  #progress: () => CallProgress | undefined = () => this.inherited;

  private constructor(place: Record<'key' | 'owner' | 'record', string>, earlier: StoredCall | undefined) {
    this.#place = place;
    this.#conversation = earlier?.conversation;
    this.id = earlier?.id ?? newCallId();
    this.inherited = earlier?.progress;
    this.isKept = earlier !== undefined;
  }

  /** Continues the call that `checkout` has kept if its identity is the same, and otherwise begins a new one. */
  static async open({ place, record }: Worktree, { agent, owner, subject }: CallIdentity): Promise<ResumableCall> {
    const { definition, executor, model } = agent;
    const local = await findLocalInstructions(place.repository, undefined);
    const texts = local.map((path) => String(readSettings(join(place.repository, path))));
    const key = sha256Of(JSON.stringify([subject, texts, definition.source.sha256, executor.name, model]));
    const isOwn = (await readRecord(record))?.keptFor === owner;
    const stored = isOwn ? await readStoredCall(record) : undefined;
    const call = new ResumableCall({ key, owner, record }, stored?.key === key ? stored : undefined);
    if (isOwn && !call.isKept) await call.#write(undefined);
    return call;
  }

  /**
   * Gives `execution` this call's conversation. Each turn is stored with `progress()`, unless that is undefined. The
   * execution's own checkpoint is never loaded, and still receives the turns for their usage.
   */
  attach<Call extends Execution>(execution: Call, progress: () => CallProgress | undefined): Call {
    this.#progress = progress;
    const checkpoint: Execution['checkpoint'] = {
      load: async () => {
        const saved = this.#conversation;
        return saved && { turn: saved.turn, state: Buffer.from(saved.state, 'base64'), usage: execution.budget.spent };
      },
      save: async (saved) => {
        this.#conversation = { turn: saved.turn, state: Buffer.from(saved.state).toString('base64') };
        this.inherited = undefined;
        await this.#store();
        await execution.checkpoint.save(saved);
      },
    };
    return { ...execution, checkpoint };
  }

  /** Ends the call with its last result. Only an interrupted call is kept. */
  end(result: ExecutionResult): Promise<void> {
    if (result.outcome === 'completed') this.inherited = undefined;
    return this.isKept && isInterruption(result) ? this.#store() : this.forget();
  }

  /** Deletes the stored call, which frees its checkout. A conversation of this process stays in memory, for a correction. */
  async forget(): Promise<void> {
    if (this.inherited !== undefined) this.#conversation = undefined;
    this.inherited = undefined;
    if (this.isKept) await this.#write(undefined);
  }

  async #store(): Promise<void> {
    const [conversation, progress] = [this.#conversation, this.#progress()];
    if (conversation === undefined || progress === undefined) return this.forget();
    await this.#write({ key: this.#place.key, id: this.id, conversation, progress }).catch((error: unknown) => {
      // A turn that cannot be stored, as on a full disk, is only repeated after an interruption.
      if (!(error instanceof SwarmError || isSystemError(error))) throw error;
    });
  }

  async #write(call: StoredCall | undefined): Promise<void> {
    const { owner, record } = this.#place;
    await writeStored(callFile(record), call);
    if (call === undefined || !this.isKept) await changeRecord(record, { keptFor: call && owner });
    this.isKept = call !== undefined;
  }
}

/** The call that the record of a checkout has kept. Undefined if it has none, or one that cannot be read. */
export function readStoredCall(record: string): Promise<StoredCall | undefined> {
  return readStored(callFile(record), storedSchema).catch(ifSwarmError);
}

function callFile(record: string): string {
  return join(record, 'call.json');
}
