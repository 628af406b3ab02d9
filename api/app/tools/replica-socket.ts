/** The WebSocket of a replica, as far as its link and its stand-in use it. */

export interface SocketEvents {
  readonly onOpen: () => void;
  readonly onMessage: (text: string) => void;
  readonly onClose: () => void;
}

export interface ReplicaSocket {
  readonly send: (text: string) => void;
  readonly close: () => void;
}
