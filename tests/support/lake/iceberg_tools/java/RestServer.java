import jakarta.servlet.ServletException;
import jakarta.servlet.http.HttpServletRequest;
import jakarta.servlet.http.HttpServletResponse;
import jakarta.servlet.http.HttpServletResponseWrapper;
import java.io.IOException;
import java.io.PrintWriter;
import java.io.Writer;
import java.net.InetSocketAddress;
import java.util.Map;
import java.util.concurrent.atomic.AtomicInteger;
import org.apache.hadoop.conf.Configuration;
import org.apache.iceberg.Table;
import org.apache.iceberg.catalog.TableIdentifier;
import org.apache.iceberg.jdbc.JdbcCatalog;
import org.apache.iceberg.rest.RESTCatalogAdapter;
import org.apache.iceberg.rest.RESTCatalogServlet;
import org.eclipse.jetty.server.Server;
import org.eclipse.jetty.servlet.ServletContextHandler;
import org.eclipse.jetty.servlet.ServletHolder;

/** Iceberg's own REST catalog servlet on a free loopback port. It accepts only the OAuth2 client `strom`. */
final class RestServer {
  /** So many of the next commits succeed but get status 502. */
  final AtomicInteger responsesToLose = new AtomicInteger();

  private final JdbcCatalog catalog = new JdbcCatalog();
  private final Server server = new Server(new InetSocketAddress("127.0.0.1", 0));

  RestServer(String directory) throws Exception {
    catalog.setConf(new Configuration());
    catalog.initialize(
        "test",
        Map.of("uri", "jdbc:sqlite:" + directory + "/catalog.db", "warehouse", "file:" + directory + "/lake", "clients", "1"));
    var context = new ServletContextHandler();
    context.addServlet(new ServletHolder(new Servlet()), "/*");
    server.setHandler(context);
    server.start();
  }

  int port() {
    return server.getURI().getPort();
  }

  Table load(String name) {
    return catalog.loadTable(TableIdentifier.parse(name));
  }

  void stop() throws Exception {
    server.stop();
    catalog.close();
  }

  private final class Servlet extends RESTCatalogServlet {
    Servlet() {
      super(new RESTCatalogAdapter(catalog));
    }

    @Override
    protected void service(HttpServletRequest request, HttpServletResponse response) throws ServletException, IOException {
      String path = request.getRequestURI();
      if (!path.endsWith("/oauth/tokens") && !String.valueOf(request.getHeader("Authorization")).endsWith("sub=strom")) {
        response.setStatus(401);
      } else if (request.getMethod().equals("POST")
          && path.contains("/tables/")
          && responsesToLose.getAndUpdate(count -> Math.max(count - 1, 0)) > 0) {
        super.service(
            request,
            new HttpServletResponseWrapper(response) {
              @Override
              public PrintWriter getWriter() {
                return new PrintWriter(Writer.nullWriter());
              }
            });
        response.setStatus(502);
      } else {
        super.service(request, response);
      }
    }
  }
}
