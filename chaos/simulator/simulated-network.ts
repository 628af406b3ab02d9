/**
 * The network of a simulated cluster: the bus and the streams of direct links. A cut affects both.
 * The bus server also hosts the shared state, so they go down together.
 */

import type { NodeId, Toxic } from '../../contracts/index.ts';
import type { SimulatedBus, SimulatedState, SimulatedStreams } from '../environment/index.ts';

export interface SimulatedNetwork {
  /** Adds a toxic. Returns a function that removes it. */
  readonly add: (toxic: Toxic) => () => void;
  readonly setServerDown: (isDown: boolean) => void;
  /** The fault controls of the shared state. */
  readonly state: Pick<
    SimulatedState,
    'faults' | 'cut' | 'stall' | 'loseQuorum' | 'crash' | 'onWrite'
  >;
  /** Whether the shared state is unreplicated and can therefore lose acknowledged writes. */
  readonly isStateForgetful: boolean;
  readonly heal: () => void;
}

export interface NetworkParts {
  readonly bus: SimulatedBus;
  readonly streams: SimulatedStreams;
  readonly state: SimulatedState;
  readonly isStateForgetful: boolean;
  readonly nodeIds: readonly NodeId[];
}

export function simulatedNetwork({
  bus,
  streams,
  state,
  isStateForgetful,
  nodeIds,
}: NetworkParts): SimulatedNetwork {
  return {
    state,
    isStateForgetful,
    add: (toxic) => {
      const ends = [bus.add(toxic)];
      for (const from of toxic.isCut ? nodeIds : []) {
        for (const to of nodeIds) {
          const isAffected = (toxic.from ?? from) === from && (toxic.to ?? to) === to;
          if (from !== to && isAffected) ends.push(streams.cut(from, to));
        }
      }
      return () => {
        for (const end of ends) end();
      };
    },
    setServerDown: (isDown) => {
      bus.setDown(isDown);
      state.setDown(isDown);
    },
    heal: () => {
      bus.heal();
      streams.heal();
      state.heal();
    },
  };
}
