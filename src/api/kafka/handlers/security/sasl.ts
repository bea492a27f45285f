/** The SASL requests on a listener without SASL. On a SASL listener, `SaslGate` answers them. */
import { EMPTY_BYTES } from "../../../../core/base/bytes.ts";
import type { Handler } from "../../handler.ts";
import { errorNumber } from "../../wire-errors.ts";

export const saslHandshake: Handler<"SaslHandshake"> = () => ({
  errorCode: errorNumber("ILLEGAL_SASL_STATE"),
  mechanisms: [],
});

export const saslAuthenticate: Handler<"SaslAuthenticate"> = () => ({
  errorCode: errorNumber("ILLEGAL_SASL_STATE"),
  errorMessage: "this listener does not use SASL; check the client's security.protocol",
  authBytes: EMPTY_BYTES,
});
