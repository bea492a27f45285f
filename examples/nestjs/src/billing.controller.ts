import { Controller } from "@nestjs/common";
import { EventPattern, MessagePattern, Payload } from "@nestjs/microservices";

export interface Order {
  readonly customer: string;
  readonly quantity: number;
}

const PRICE_CENTS = 450;

/** The Kafka side. Each pattern is a topic. */
@Controller()
export class BillingController {
  /** Nest sends the result to the topic `orders.price.reply`. */
  @MessagePattern("orders.price")
  price(@Payload() order: Order): { totalCents: number } {
    return { totalCents: order.quantity * PRICE_CENTS };
  }

  @EventPattern("orders.placed")
  bill(@Payload() order: Order): void {
    console.log(`billed ${order.customer} for ${order.quantity}`);
  }
}
