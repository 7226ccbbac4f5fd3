/** Makes the incidents of the demo happen in every run, by reacting to the log instead of to a clock. */

import type { TaskJson } from '#domain/task/task.ts';
import type { SupervisorEvent } from '#swarm/hosting/supervisor.ts';
import { NO_LEADERSHIP, observeLeader } from '../read/leadership.ts';
import type { RunEvent } from '../record/events.ts';

export interface DirectorEffects {
  /** Sends a signal to an instance that the run has started. */
  signal(instance: { readonly id: string; readonly pid: number }, name: 'SIGKILL' | 'SIGSTOP' | 'SIGCONT'): void;
  /** Releases the scripted agents that wait for `name`. May be called repeatedly. */
  cue(name: string): void;
}

interface Victim {
  readonly id: string;
  readonly term: number;
  /** The fences of the tasks that the killed coordinator was working on. */
  readonly fences: readonly TaskJson['fence'][];
}

type Stage =
  { readonly name: 'starting' | 'finishing' } | { readonly name: 'electing' | 'reassigning'; readonly victim: Victim };

/** Kills the coordinator once all agents work, and cues them when the swarm has recovered and when a task is merged. */
export class Director {
  readonly #effects: DirectorEffects;
  /** The process id of each running instance, by instance id. */
  readonly #pids = new Map<string, number>();
  readonly #tasks = new Map<string, TaskJson>();
  #leadership = NO_LEADERSHIP;
  #stage: Stage = { name: 'starting' };
  #hasAllTasks = false;

  constructor(effects: DirectorEffects) {
    this.#effects = effects;
  }

  onEvent(event: RunEvent): void {
    if (event.type === 'supervisor') this.#onInstance(event.event);
    if (event.type === 'tasks') {
      this.#hasAllTasks = true;
      this.#onTasks(event.tasks);
    }
    if (event.type === 'notice' && event.notice.type === 'applied') this.#onTasks(event.notice.tasks);
    if (event.type === 'notice' && event.notice.type === 'role') {
      this.#leadership = observeLeader(this.#leadership, event.notice.status);
    }
    if (this.#hasAllTasks) this.#advance();
  }

  #onInstance(event: SupervisorEvent): void {
    if (event.type === 'exited' || event.type === 'gave-up') this.#pids.delete(event.id);
    if (event.type !== 'started' || event.pid === undefined) return;
    this.#pids.set(event.id, event.pid);
    // The supervisor restarts the killed coordinator so quickly that it could win the election itself.
    if (this.#stage.name === 'electing' && this.#stage.victim.id === event.id) this.#signal(event.id, 'SIGSTOP');
  }

  #onTasks(tasks: readonly TaskJson[]): void {
    for (const task of tasks) {
      this.#tasks.set(task.id, task);
      if (task.merged) this.#effects.cue(`${task.id}-merged`);
    }
  }

  #advance(): void {
    const { coordinator, term } = this.#leadership;
    if (coordinator === undefined) return;
    const first = [...this.#tasks.values()].filter(({ dependsOn }) => dependsOn.length === 0);
    const areWorking = first.every(
      ({ phase, state, turn }) => state === 'running' && phase === 'working' && turn !== null,
    );
    if (this.#stage.name === 'starting' && areWorking) {
      const fences = first.filter(({ agent }) => agent === coordinator).map(({ fence }) => fence);
      this.#stage = { name: 'electing', victim: { id: coordinator, term, fences } };
      this.#signal(coordinator, 'SIGKILL');
    }
    if (this.#stage.name === 'electing' && term > this.#stage.victim.term && coordinator !== this.#stage.victim.id) {
      this.#signal(this.#stage.victim.id, 'SIGCONT');
      this.#stage = { name: 'reassigning', victim: this.#stage.victim };
    }
    if (this.#stage.name !== 'reassigning' || !areWorking) return;
    const { fences, id } = this.#stage.victim;
    // A task that is reopened after a merge might start from the merged work, and would then not conflict.
    if (first.some(({ agent, fence }) => agent === id && fences.includes(fence))) return;
    this.#stage = { name: 'finishing' };
    this.#effects.cue('failover');
  }

  #signal(id: string, name: Parameters<DirectorEffects['signal']>[1]): void {
    const pid = this.#pids.get(id);
    if (pid === undefined) return;
    if (name === 'SIGKILL') this.#pids.delete(id);
    this.#effects.signal({ id, pid }, name);
  }
}
