import { createContext } from "preact";
import type { Session } from "./types";

/** The logged-in user, and whether the server accepts changes. */
export const SessionContext = createContext<Session | undefined>(undefined);
