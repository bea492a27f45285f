import { Body, Controller, Inject, type OnApplicationBootstrap, Post } from "@nestjs/common";
import type { ClientKafkaProxy } from "@nestjs/microservices";
import { firstValueFrom, retry, timeout } from "rxjs";
import type { Order } from "./billing.controller.js";

/** The HTTP side. It asks billing for a price, and then announces the order. */
@Controller("orders")
export class ShopController implements OnApplicationBootstrap {
  constructor(@Inject("KAFKA") private readonly kafka: ClientKafkaProxy) {}

  async onApplicationBootstrap(): Promise<void> {
    this.kafka.subscribeToResponseOf("orders.price");
    await this.kafka.connect();
  }

  @Post()
  async place(@Body() order: Order): Promise<Order & { totalCents: number }> {
    const reply = this.kafka.send<{ totalCents: number }>("orders.price", order);
    // Nest fails pending requests when kafkajs restarts its consumer, as it can if a broker dies.
    const retried = reply.pipe(retry({ count: 3, delay: 1_000 }), timeout(30_000));
    const { totalCents } = await firstValueFrom(retried);
    // The key keeps one customer's events in order.
    await firstValueFrom(this.kafka.emit("orders.placed", { key: order.customer, value: order }));
    return { ...order, totalCents };
  }
}
