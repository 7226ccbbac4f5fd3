import * as z from 'zod';
import { SwarmError } from '#base/errors/errors.ts';
import { MAX_BALLOT_TERMS } from '#base/limits/security.ts';
import { MAX_INSTANCES } from '#base/limits/tasks.ts';
import type { Ballot } from '#base/protocol/message.ts';
import { isId, type NodeId, type Term } from '#base/values/ids.ts';
import { pack, unpack } from '#swarm/client/wire.ts';

/** A ballot and the member that saw it. */
export interface ReportedBallot extends Ballot {
  readonly witness: NodeId;
}

/** Two votes of one node in one term: impossible for a node that keeps its persisted vote. */
export interface DoubleVote {
  readonly term: Term;
  readonly voter: NodeId;
  readonly first: Vote;
  readonly second: Vote;
}

type Vote = Pick<ReportedBallot, 'candidate' | 'witness'>;
type Votes = Map<NodeId, readonly Vote[]>;

/** The votes of the latest terms, as reported. */
export class VoteLedger {
  readonly #terms = new Map<Term, Votes>();

  /** Returns the double vote that this ballot reveals, once for each pair of candidates. */
  add({ term, voter, candidate, witness }: ReportedBallot): DoubleVote | undefined {
    const votes = this.#votesOf(term);
    const known = votes.get(voter) ?? [];
    if (known.some((vote) => vote.candidate === candidate)) return undefined;
    const latest = { candidate, witness };
    votes.set(voter, [...known, latest]);
    const [first] = known;
    return first === undefined ? undefined : { term, voter, first, second: latest };
  }

  get ballots(): readonly Ballot[] {
    return [...this.#terms].flatMap(([term, votes]) =>
      [...votes].flatMap(([voter, all]) => all.map(({ candidate }): Ballot => ({ term, voter, candidate }))),
    );
  }

  #votesOf(term: Term): Votes {
    const known = this.#terms.get(term);
    if (known !== undefined) return known;
    const votes: Votes = new Map();
    this.#terms.set(term, votes);
    if (this.#terms.size > MAX_BALLOT_TERMS) this.#terms.delete(Math.min(...this.#terms.keys()) as Term);
    return votes;
  }
}

const id = z.string().refine(isId, 'expected a member id');

const schema = z
  .array(z.strictObject({ term: z.int().positive(), voter: id, candidate: id }))
  .max(MAX_BALLOT_TERMS * MAX_INSTANCES);

export function encodeBallots(ballots: readonly Ballot[]): Uint8Array {
  return pack(ballots);
}

/** @throws SwarmError MALFORMED if `bytes` is not a list of ballots. */
export function decodeBallots(bytes: Uint8Array): readonly Ballot[] {
  const parsed = schema.safeParse(unpack(bytes));
  if (!parsed.success) throw new SwarmError('MALFORMED', 'invalid response from member: expected a list of ballots');
  return parsed.data.map(({ term, voter, candidate }) => {
    return { term: term as Term, voter: voter as NodeId, candidate: candidate as NodeId };
  });
}
